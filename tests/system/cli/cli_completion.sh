#!/usr/bin/env bash
# Completion in real shells, each on a terminal of its own: what is put on the command line means the
# node that it stands for, and nothing in a name is ever run.
# test: suite=nightly
# shellcheck disable=SC2016,SC1003 # nothing here is to be expanded
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start one
out=$ENSEMBLE_DIR
completions=$PWD/etc/completions

# People get an answer within a second or none.  Here it is awaited, however busy the machine is.
mkdir "$out/bin"
cat >"$out/bin/synod" <<'END'
#!/usr/bin/env bash
for word; do
	shift
	[ "$last" != --timeout ] || word=60
	set -- "$@" "$word"
	last=$word
done
exec "$COMPLETING_SYNOD" "$@"
END
chmod +x "$out/bin/synod"
export COMPLETING_SYNOD=$SYNOD_BIN/synod SYNOD_ENDPOINTS=$ENDPOINTS LC_ALL=C.UTF-8 TERM=dumb PATH=$out/bin:$PATH

# Whatever runs a part of one leaves a file where the shells work.
names=(
	'a$(touch ran) "b" '\''$(touch ran)'\'' \$(touch ran)'
	'b`touch ran`;touch ran;|touch ran&touch ran&&(touch ran)<(touch ran)>ran'
	'c  two  blanks '
	'd*?[a-z]{a,b}~#!!^%=:,@!touch'
	'e $HOME ${HOME} grün 日本 #'
	'f"'
	"g'"
	'h\'
	'i!'
	'j$'
)
for name in "${names[@]}"; do
	synod put -pq -- "/odd/$name" "value of $name"
done
synod put -pq '/only/$(touch ran) "/$(touch ran)' deep
synod put -pq '/twins/$(touch ran)' 1
synod put -pq '/twins/"quoted"' 2
synod service brake -q ended 50 # a service without instances
synod put -q /services/@nodes ""
mkdir "$out/place"

# shell_start COMMAND: an interactive shell on a terminal; what is typed there goes to descriptor 5.
shell_start() {
	rm -f "$out/keys"
	mkfifo "$out/keys"
	(cd "$out/place" && exec script -qfc "$1" /dev/null <"$out/keys" >"$out/screen" 2>&1) &
	terminal=$!
	exec 5>"$out/keys"
}

shell_end() {
	printf 'exit\r' >&5
	wait "$terminal" || echo "the terminal ended with $?" # its own status, not the shell's
	exec 5>&-
	[ -z "$(ls -A "$out/place")" ] || fail "something was run: $(ls "$out/place")"
}

# types KEYS: until the shell has taken them all; then $out/line is its command line.
types() {
	rm -f "$out/line"
	printf '%s\007' "$1" >&5
	until_true test -e "$out/line"
}

# completes KEYS LINE: these keys lead to this command line.
completes() {
	types "$1"
	[ "$(cat "$out/line")" = "$2" ] || fail "'$1' became '$(cat "$out/line")' and not '$2'"
	printf '\025' >&5
}

# Each name from its first letter, in each way of quoting: the line that comes out reads its node.
# every_name QUOTED: whether the shell closes the quotes.
every_name() {
	local quote name typed end
	for quote in '' "'" '"'; do
		end=
		[ "$1" = closed ] || end=$quote
		for name in "${names[@]}"; do
			typed="synod get $quote/odd/${name:0:1}"
			rm -f "$out/value"
			types "$typed"$'\t'
			printf '%s >%s\r' "$end" "$out/value" >&5
			until_true test -s "$out/value"
			[ "$(cat "$out/value")" = "value of $name" ] ||
				fail "'$typed' became '$(cat "$out/line")', which reads '$(cat "$out/value")'"
		done
	done
}

# The second word of some commands depends on the first.
second_words() {
	completes $'synod service show \t' 'synod service show ended ' # not @nodes
	completes $'synod follow / --service en\t' 'synod follow / --service ended '
	completes $'synod role pre\tpro\t' 'synod role preset prometheus '
	completes $'synod cert rot\tsw\t' 'synod cert rotate switch '
	completes $'synod bench gap --r\t' 'synod bench gap --record ' # --rounds belongs to other workloads
	completes $'synod bench gap --js\t' 'synod bench gap --json '
	completes $'synod bench -c 4 --seconds 5 mi\t' 'synod bench -c 4 --seconds 5 mixed '
	completes "synod cert show $completions/synod.fi"$'\t' "synod cert show $completions/synod.fish "
}

bash_completes() {
	shell_start 'bash --norc --noprofile -i'
	printf '%s\r' 'source <(synod completion bash)' \
		"bind -x '\"\\C-g\": printf %s \"\$READLINE_LINE\" >$out/new; mv $out/new $out/line'" >&5

	completes $'synod get /on\t' 'synod get /only'
	completes $'synod get /only\t\t' 'synod get /only/\$\(touch\ ran\)\ \"'
	completes $'synod get /only/\t\t\t' 'synod get /only/\$\(touch\ ran\)\ \"/\$\(touch\ ran\)'
	completes $'synod get "/only/\t' 'synod get "/only/\$(touch ran) \""'
	completes $'synod get \'/only/\t' 'synod get '\''/only/$(touch ran) "'\'
	# What begins alike only when it is quoted.
	completes $'synod get /twins/\t' 'synod get /twins/'
	completes $'synod get /twins/\\$\t' 'synod get /twins/\$\(touch\ ran\)'
	completes $'synod service rem\ten\t' 'synod service remove ended '
	completes $'synod quota rem\t/on\t' 'synod quota remove /only'
	completes $'synod follow /twins /on\t' 'synod follow /twins /only'
	second_words
	every_name closed
	shell_end
}

zsh_completes() {
	shell_start 'zsh -f -i'
	printf '%s\r' "fpath=('$completions' \$fpath); autoload -U compinit; compinit -D -u" \
		"show() { print -rn -- \"\$BUFFER\" >$out/new; mv $out/new $out/line }; zle -N show; bindkey '^G' show" >&5

	completes $'synod get /on\t' 'synod get /only'
	completes $'synod service rem\ten\t' 'synod service remove ended '
	second_words
	every_name open
	shell_end
}

# The same script, made known from within a shell.
zsh_completes_when_sourced() {
	shell_start 'zsh -f -i'
	printf '%s\r' 'source <(synod completion zsh)' \
		"show() { print -rn -- \"\$BUFFER\" >$out/new; mv $out/new $out/line }; zle -N show; bindkey '^G' show" >&5
	completes $'synod service rem\ten\t' 'synod service remove ended '
	shell_end
}

fish_completes() {
	have_tool fish || return 0
	export XDG_CONFIG_HOME=$out/fish XDG_DATA_HOME=$out/fish
	# Without this directory fish fills it from the manual pages, beyond its own end.
	mkdir -p "$out/fish/fish/generated_completions"
	shell_start 'fish -i'
	printf '%s\r' 'synod completion fish | source' \
		"bind \\cg 'commandline | string collect | read -z line; printf %s \$line >$out/new; mv $out/new $out/line'" >&5

	completes $'synod get /on\t' 'synod get /only '
	completes $'synod service rem\ten\t' 'synod service remove ended '
	completes $'synod --js\tmem\ttr\t' 'synod --json member transfer '
	second_words
	every_name closed
	shell_end
}

# An installed script is the same one.
scripts_are_in_the_program() {
	synod completion bash | cmp - etc/completions/synod.bash
	synod completion zsh | cmp - etc/completions/_synod
	synod completion fish | cmp - etc/completions/synod.fish
	refuses 2 'expected bash, zsh or fish' completion tcsh
}

trap 'tail -n 5 "$out/screen"; ensemble_cleanup' EXIT
scripts_are_in_the_program
bash_completes
COMPLETING_SYNOD=$ENSEMBLE_SYNOD # the other shells run the same commands
if have_tool zsh; then
	zsh_completes
	zsh_completes_when_sourced
fi
fish_completes
