# Prints KEY=VALUE:TEST for each attribute of the given tests, from the defaults and their `test:` lines.  See README.md.
#
#     awk -f tests/attributes.awk -v subjects='NAME...' -v needs='NAME...' TEST...

function complain(place, message) {
	print place ": " message >"/dev/stderr"
	status = 1
}

# Adds the KEY=VALUE,... words of TEXT to the array `attributes`.
function parse(place, text,    words, count, i, pair, key, values, j, seen) {
	count = split(text, words)
	for (i = 1; i <= count; i++) {
		split(words[i], pair, "=")
		key = pair[1]
		if (words[i] !~ /^[^=]+=[^=]+$/ || !(key in allowed) || seen[key]++) {
			complain(place, "'" words[i] "' must be KEY=VALUE,... with each of suite, subject, needs, run and omit at most once")
			continue
		}
		if (split(pair[2], values, ",") > 1 && (key == "run" || pair[2] ~ /nightly/))
			complain(place, "the values of '" words[i] "' exclude each other")
		if (key == "suite" || key == "run")
			attributes[key] = ""
		for (j in values) {
			if (!index(" " allowed[key] " ", " " values[j] " "))
				complain(place, key " cannot be '" values[j] "'; use one of: " allowed[key])
			attributes[key] = attributes[key] " " values[j]
		}
	}
}

function read_defaults(file,    number) {
	while ((getline <file) > 0) {
		number++
		if (/^(#|$)/)
			continue
		prefix[++rows] = $1
		defaults[rows] = substr($0, length($1) + 1)
		parse(file ":" number, defaults[rows])
	}
}

# A comment that only resembles the line is an error, because the test would silently get the defaults.
function read_source(file,    number, found) {
	while ((getline <file) > 0) {
		number++
		if (!/^(#|\/\/|[\/ ]\*) *(([Tt]est|suite|subject|needs):|([A-Za-z]+[: ]+)?(suite|subject|needs|run|omit)=)/)
			continue
		if (found++)
			complain(file ":" number, "a test can have only one `test:` line")
		else if (sub(/^# test: /, "") || (sub(/^\/\* test: /, "") && sub(/ \*\/$/, "")))
			parse(file ":" number, $0)
		else
			complain(file ":" number, "expected `# test: KEY=VALUE ...` or `/* test: KEY=VALUE ... */`")
	}
	close(file)
}

function describe(test,    row, parts, count, key, values, i) {
	split("", attributes)
	count = split(test, parts, "/")
	if (parts[count - 2] == "system")
		attributes["subject"] = parts[count - 1]
	for (row = 1; row <= rows; row++)
		if (index(test, prefix[row]) == 1)
			parse(test, defaults[row])
	read_source(test ~ /^tests\// ? test : "tests/" test ".c")
	for (key in attributes)
		for (i = split(attributes[key], values); i > 0; i--)
			print key "=" values[i] ":" test
}

BEGIN {
	allowed["suite"] = "check gate gate-asan gate-tsan nightly"
	allowed["subject"] = subjects
	allowed["needs"] = needs
	allowed["run"] = "early alone"
	allowed["omit"] = "asan tsan coverage"
	read_defaults("tests/defaults.txt")
	for (argument = 1; argument < ARGC && !status; argument++)
		describe(ARGV[argument])
	exit status
}
