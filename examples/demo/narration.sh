# Prints and runs the demo's commands, and checks its claims.  Sourced by run.sh.
# shellcheck shell=bash

readonly WAIT_SECONDS=60
step_count=0 check_count=0
bold='' green='' plain=''
if [ -t 1 ] && [ "$TERM" != dumb ] && [ -z "$NO_COLOR" ]; then
	bold=$'\e[1m' green=$'\e[32m' plain=$'\e[0m'
fi

step() {
	printf '\n%s%d. %s%s\n' "$bold" $((++step_count)) "$1" "$plain"
}

fail() {
	printf '\n%sFAILED:%s %s\nThe logs are in %s\n' "$bold" "$plain" "$1" "$PWD"
	exit 1
}

# run COMMAND: prints the command, runs exactly that text in this shell, and prints its output.
run() {
	local status=0
	echo "  \$ $1"
	eval "$1" >"$TMPDIR/output" || status=$?
	awk '{ print "    " $0 }' "$TMPDIR/output"
	[ "$status" = 0 ] || fail "the command exited with status $status"
}

# printed REGEX: true if a whole line of the last command's output matches.
printed() {
	grep -qxE "$1" "$TMPDIR/output"
}

# start NAME COMMAND: runs it in the background, with its output in NAME.log and its process ID in $NAME.
start() {
	run "$2 >$1.log 2>&1 & $1=\$!"
}

# crash NAME...: kills these processes, and waits until they are gone.
crash() {
	local name
	run "kill -KILL ${*/#/\$}"
	for name in "$@"; do
		wait "${!name}" || true
	done
} 2>/dev/null # hides the shell's own report of each

# eventually COMMAND...: repeats it until it succeeds.
eventually() {
	local deadline=$((SECONDS + WAIT_SECONDS))
	until "$@" >"$TMPDIR/check.log" 2>&1; do
		((SECONDS < deadline)) || return 1
		sleep 0.1
	done
}

await() {
	eventually "$@" || fail "timed out after $WAIT_SECONDS s: $*"
}

# await_log NAME TEXT: waits until the process has logged the text, and fails at once if it has exited without that.
await_log() {
	await has_logged_or_exited "$@"
	grep -q "$2" "$1.log" || fail "$1 has exited: $(tail -n 5 "$1.log")"
}

has_logged_or_exited() {
	grep -q "$2" "$1.log" || ! kill -0 "${!1}"
}

# check CLAIM COMMAND...: prints the claim if the command succeeds, and otherwise fails the demo.
check() {
	"${@:2}" || fail "this claim is false: $1"
	check_count=$((check_count + 1))
	echo "  ${green}ok:$plain $1"
}

conclude() {
	printf '\n%sAll %d checks passed in %d s.%s\n' "$bold" "$check_count" "$SECONDS" "$plain"
}
