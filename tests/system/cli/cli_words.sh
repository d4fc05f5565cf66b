#!/usr/bin/env bash
# What the command line says to people: examples that work as printed, guesses, whom it cannot reach.
# test: suite=nightly run=early
# shellcheck disable=SC2317 # the parts are called by their names
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start b # as in an example
out=$ENSEMBLE_DIR

# A command says whom it waits for long before it gives up, and goes on: the member may come.
nobody_there() {
	local port
	port=$(free_port)
	spawn get -e "127.0.0.1:$port" --timeout 60 get /hello
	until_true has "$out/get" "^synod: cannot reach 127.0.0.1:$port: connection refused: still trying"
	kill -0 "$pid"
	kill "$pid"
	wait "$pid" || true
	[ "$(wc -l <"$out/get")" = 1 ]
	exits 7 synod -q -e "127.0.0.1:$port" --timeout 3 get /hello 2>"$out/quiet"
	exits 1 has "$out/quiet" 'still trying'
	unreached "$port"
	synod -v -e "127.0.0.1:$port,$ENDPOINTS" put /verbose 1 2>"$out/verbose"
	has "$out/verbose" "^synod: connected to $ENDPOINTS\$"
	has "$out/verbose" '^synod: session [0-9]* opened'
}

# Whatever the command, it names whom it could not reach, and why; and nobody is said to hold a lock.
unreached() {
	local words code
	for words in 'member list' 'member transfer' 'session ls' 'lease show 4' 'services' 'service remove web' \
		'resolve web' 'lock --wait 1 /a -- true' 'bench write' 'bench sessions' 'bench lock' 'bench list'; do
		code=0
		# shellcheck disable=SC2086 # several words
		synod -q -e "127.0.0.1:$1" --timeout 1 $words >"$out/unreached" 2>&1 || code=$?
		[ "$code" = 7 ] || fail "$words: exit code $code: $(cat "$out/unreached")"
		has "$out/unreached" ": 127.0.0.1:$1: connection refused (" || fail "$words: $(cat "$out/unreached")"
	done
	exits 7 synod -e "127.0.0.1:$1" status >"$out/unreached"
	has "$out/unreached" '^no member can be reached: start .synodd'
	SYNOD_PASSWORD=wrong exits 7 synod --user nobody --timeout 60 status >"$out/refused"
	has "$out/refused" '^all members rejected this client: check the user name and password'
}

guesses() {
	refuses 2 "did you mean 'delete'" rm /a
	refuses 2 "did you mean 'delete -r'" rmr /a
	refuses 2 'such as /app/config, .* components$' get config/x
	refuses 2 "did you mean 'get'" cat /a
	refuses 2 "did you mean 'create -p'" mkdir /a
	refuses 2 "did you mean 'status'" stauts
	refuses 2 "did you mean '--endpoints'" get --endpont x /a
	refuses 2 "did you mean '--if-version'" put --cas 4 /a b
	refuses 2 "unknown option '--prefix'; did you mean 'synod dump'" get --prefix /a
	refuses 2 "unknown option '-R'; did you mean 'synod tree'" ls -R /a
	refuses 2 "unknown or ambiguous option '--nothing'" get --nothing /a
	refuses 2 "'--consistency' is not a global option: put it after the command" --consistency local ls /
	refuses 2 "'-l' is not a global option" -l ls /
	refuses 2 "unknown or ambiguous option '--nothing'" --nothing ls /
	refuses 2 "/dev/zero: .*more than 64 MiB, and a node holds at most 1 MiB" put /a -f /dev/zero
	refuses 2 '^synod: nobody: no such member' member transfer nobody
}

# On a narrow terminal no line is longer: columns follow below each other, and help is filled.
narrow() {
	local words wide
	spawn register register web --port 80 --address 10.0.0.1 --tag blue --zone here
	synod resolve --wait 60 web >/dev/null
	for words in 'services' 'service show web' 'member list' 'status' '--help' 'bench --help'; do
		on_terminal "stty cols 70; '$SYNOD_BIN/synod' --color never $words" >"$out/narrow-${words// /-}"
	done
	synod services >"$out/services"
	kill "$pid"
	ends 0 "$pid"
	for words in "$out"/narrow-*; do
		wide=$(sed '/^examples:/,$d; /^[0-9]* of [0-9]* member/d' "$words" | awk 'length > 70')
		[ -z "$wide" ] || fail "$words: wider than 70: $wide"
	done
	[ "$(grep -c '^web ' "$out/narrow-services")" = 2 ]
	has "$out/narrow-services" '^SERVICE .*BRAKE'
	[ "$(grep -c '^web ' "$out/services")" = 1 ]
}

# tests/unit/cli/commands.c covers the options; these durations are arguments, or exceed 32 bits.
durations() {
	synod lease grant 5m --json | grep -q '"ttl_ms":300000}'
	refuses 2 '1 second to 7 days' lease grant 50d
	synod put -q /lasting 1 --ttl 90d
	synod stat /lasting | grep -q 'ttl_ms: *7776000000$'
	synod settings set container_linger_ms 5m | grep -q '^container_linger_ms  *300000 '
	synod settings set container_linger_ms 5 | grep -q '^container_linger_ms  *5 '
	synod settings reset -q container_linger_ms
}

dumps() {
	synod put -pq /dump/a $'two\nlines'
	synod put -q '/dump/b c' '"5"'
	synod create /dump/none >/dev/null
	synod dump /dump | diff - <(printf '%s\n' '/dump/a "two\nlines"' '/dump/b c "\"5\""')
	synod dump -0 /dump | cmp - <(printf '%s\0' /dump/a $'two\nlines' '/dump/b c' '"5"')
	[ "$(synod dump --json /dump | grep -c '^{"path":"/dump')" = 4 ]
	refuses 3 NOT_FOUND dump /nowhere
}

# A revision that no member will ever have been at is waited for, and then named.
from_the_future() {
	synod put -q /present 1
	until_true names_the_revision
	has "$out/refused" 'another ensemble'
}

# As far as the ensemble answers in the second that it is given for that.
names_the_revision() (
	refuses 7 '^synod: /present: revision 987654321 was not reached: the ensemble is at [1-9][0-9]* (TIMEOUT)$' \
		--timeout 1 get --at-least 987654321 /present
)

# Text of others stays text on a terminal, wherever it is shown; programs get it as it is.
text_stays_text() {
	local evil=$'evil\xe2\x80\xaefdp\xe2\x80\x8b' shown='evil\xe2\x80\xaefdp\xe2\x80\x8b' words
	synod put -pq "/text/$evil" "$evil"
	[ "$(synod ls /text)" = "$evil" ]
	synod log -r /text | grep -qF "/text/$evil 0 \"$evil\""
	synod --json get "/text/$evil" | grep -qF "$evil"
	refuses 3 "$(printf '/text/x%s' "${shown//\\/\\\\}")" get "/text/x$evil"
	refuses 2 "unknown command 'x${shown//\\/\\\\}'" "x$evil"
	have_tool script bsdutils || return 0
	for words in 'ls /text' 'ls -l /text' 'tree /text' 'dump /text' 'log -r /text' "get '/text/$evil'" \
		"stat '/text/$evil'" 'watch -r --from 1 -n 2 /text'; do
		on_terminal "$SYNOD_BIN/synod $words" >"$out/shown"
		grep -qF "$shown" "$out/shown" || fail "$words: $(cat -v "$out/shown")"
		if grep -q $'\xe2\x80\xae\|\xe2\x80\x8b' "$out/shown"; then fail "$words: $(cat -v "$out/shown")"; fi
	done
	on_terminal "$SYNOD_BIN/synod --json ls /text" | grep -qF 'evil\u202efdp\u200b'
}

# The manual's examples in their order; what they name is there.
manual() {
	local line code
	mkdir "$out/place"
	sed -n '/^\.Sh EXAMPLES/,/^\.Ed/s/^\([^.].*\)/\1/p' etc/man/synod.1 >"$out/manual"
	[ "$(wc -l <"$out/manual")" -gt 8 ]
	mkdir "$out/place/defaults"
	while IFS= read -r line; do
		case $line in
		*' -e '* | curl* | *' run '* | *' bench '*) continue ;;
		esac
		code=0
		(cd "$out/place" && exec timeout 60 bash -c "$line") >"$out/ran" 2>&1 </dev/null || code=$?
		# The counter has no version 7 here.
		[ "$code" = 0 ] || { [ "$code" = 4 ] && [[ $line == *--if-version* ]]; } ||
			fail "$line: exit code $code: $(cat "$out/ran")"
	done <"$out/manual"
}

singular_counts() {
	synod put -pq /services/broken/a 'not JSON'
	refuses 3 'there is 1 malformed' resolve broken
	synod top -n 1 >"$out/counts"
	has "$out/counts" '^1 of 1 voter is active'
	on_terminal 'synod status; synod bench watch -c 1 --rounds 1' >"$out/counts"
	has "$out/counts" '^1 of 1 member reachable'
	has "$out/counts" '1 watcher of 1 node, 1 round:'
	synod status >"$out/counts" # scripts match one form for every count
	has "$out/counts" '^1 of 1 members reachable'
}

nested_locks() {
	synod lock /listed -- synod locks ls | grep /listed
	synod lock /listed -- synod locks list /listed | grep /listed
	refuses 2 'locks cannot be nested' lock /outer -- synod lock /outer/inner -- true
}

# The manual has every command, and every option by its long name or its letter.
whole_manual() {
	local command word line long
	for command in $(synod --help | sed -n 's/^  \([a-z][a-z]*\) .*/\1/p'); do
		grep -q "Cm $command\b" etc/man/synod.1 || fail "$command is not in synod(1)"
		for word in $(synod "$command" --help | tee -a "$out/pages" | sed -n '/^subcommands:/,/^$/s/^  \([a-z]*\) .*/\1/p'); do
			synod "$command" "$word" --help >>"$out/pages"
			has "$out/pages" "^usage: synod $command $word "
		done
	done
	[ "$(synod help cert renew)" = "$(synod cert renew --help)" ]
	refuses 2 "cert has no subcommand 'extend'" help cert extend
	synod --help >>"$out/pages"
	grep -oE '^  (-[a-zA-Z0-9],|   ) --[a-z-]+' "$out/pages" | sort -u >"$out/options"
	while read -r line; do
		long=${line##*--}
		grep -q "Fl $long\b" etc/man/synod.1 || { [[ $line == -?,* ]] &&
			grep -q "Fl [a-z]*${line:1:1}[a-z]*\b" etc/man/synod.1; } ||
			fail "--$long is not in synod(1)"
	done <"$out/options"
}

# Every example of the help is a command line that is understood, whatever there is to be found.
help_examples() {
	local command line refused=()
	local -A running=()
	for command in $(synod --help | sed -n 's/^  \([a-z][a-z]*\) .*/\1/p'); do
		synod "$command" --help | sed '1,/^examples:/d'
	done | sed -n 's/^  \(.*synod .*\)/\1/p' | grep -v ' -e \|^curl\|synod bench' |
		sed "s/\b10\.\([01]\.0\.\)/127.\1/g; s/--\(from\|to\) 104\([12]\)/--\1 \2/g; s/zk1,zk2,zk3/127.0.0.1:$(free_port)/" >"$out/examples"
	[ "$(wc -l <"$out/examples")" -gt 40 ]
	echo 'get /hello' >"$out/place/transaction.txt"
	echo '{}' >"$out/place/config.json"
	while IFS= read -r line; do
		is_understood "$line" &
		running[$!]=$line
	done <"$out/examples"
	for pid in "${!running[@]}"; do
		wait "$pid" || refused+=("${running[$pid]}")
	done
	# One example can make another invalid: a member that was just added cannot be promoted.  Those get a new ensemble.
	for line in "${refused[@]}"; do
		member_kill b
		rm -r "${out:?}/b"
		member_start b
		ensemble_serves b
		ensemble_secured
		is_understood "$line" || fail "not understood: $line: $(cat "$out/example-$BASHPID")"
	done
}

is_understood() {
	local code=0 errors=$out/example-$BASHPID
	# The SIGCONT that follows timeout's SIGTERM can make LeakSanitizer hang at the exit.
	(cd "$out/place" && exec timeout --kill-after=5 5 bash -c "$1") >/dev/null 2>"$errors" </dev/null || code=$?
	[ "$code" != 2 ]
}

export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
nobody_there
guesses
narrow
durations
dumps
from_the_future
text_stays_text
singular_counts
nested_locks
manual
whole_manual
help_examples
