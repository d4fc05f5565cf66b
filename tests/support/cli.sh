# What scripts that try the command line say: sourced, not run, after ensemble.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154,SC2034 # out is the script's, and pid is for it
#
# The script sets $out, a directory for output, before it calls what writes there.

: "${SYNOD_BIN:?names the directory of synodd and synod}"

# shellcheck source=tests/support/failure.sh
. "${BASH_SOURCE[0]%/*}/failure.sh"

synod() {
	"$SYNOD_BIN/synod" "$@"
}

# Parts: functions of the script that run at once, each with an $out of its own below $base.
declare -A parts=()

part_run() {
	trap - EXIT # the members are not this part's to end
	out=$base/out-$1
	report_failures
	exec {BASH_XTRACEFD}>>"$base/$1.log"
	set -x
	$1
}

# parts_start NAME...: not behind || or if, where `set -e` would not count in them.
parts_start() {
	local part
	for part in "$@"; do
		mkdir "$base/out-$part"
		part_run "$part" >>"$base/$part.log" 2>&1 &
		parts[$part]=$!
	done
}

# parts_wait: false if one failed, and what it said last.
parts_wait() {
	local part failed=0
	for part in "${!parts[@]}"; do
		wait "${parts[$part]}" || {
			echo "$part failed:"
			tail -n 30 "$base/$part.log"
			tail -n 5 "$base/out-$part"/* 2>/dev/null
			failed=1
		}
	done
	return "$failed"
}

# until_true COMMAND...: retries for three minutes.  The pauses grow, or a long wait would keep a processor busy.
until_true() {
	local retry_until=$((SECONDS + 180)) retry_pause_ms=25
	while [ "$SECONDS" -lt "$retry_until" ]; do
		"$@" >/dev/null 2>&1 && return
		sleep "${retry_pause_ms}e-3"
		retry_pause_ms=$((retry_pause_ms < 250 ? retry_pause_ms * 3 / 2 : retry_pause_ms))
	done
	fail "never true: $*"
}

# flip FILE OFFSET: one bit, in place.
flip() {
	local byte
	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	# shellcheck disable=SC2059 # the format is the byte
	printf "\\x$(printf %02x $((byte ^ 16)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# flip_root_page DATABASE TABLE: one bit in the root page of this table or index.
flip_root_page() {
	local page
	page=$(python3 -c 'import sqlite3, sys
database = sqlite3.connect(f"file:{sys.argv[1]}?immutable=1", uri=True)
print(*database.execute("SELECT rootpage FROM sqlite_schema WHERE name = ?", sys.argv[2:]).fetchone())' "$1" "$2")
	flip "$1" $(((page - 1) * 4096 + 2000))
}

# has FILE PATTERN
has() {
	grep -qs -e "$2" "$1"
}

# exits CODE COMMAND...: it ends with this code.
exits() {
	local want=$1 code=0
	shift
	"$@" || code=$?
	[ "$code" = "$want" ] || fail "exit code $code instead of $want: $*"
}

# ends CODE PROCESS
ends() {
	local code=0
	wait "$2" || code=$?
	[ "$code" = "$1" ] || fail "a process ended with $code instead of $1"
}

# refuses CODE PATTERN ARGUMENT...: `synod ARGUMENT...` names what was wrong, and what to do next.
refuses() {
	local want=$1 pattern=$2
	shift 2
	exits "$want" synod "$@" >"$out/refused" 2>&1
	grep -q -e "$pattern" "$out/refused" || fail "not '$pattern' but $(cat "$out/refused")"
	[ "$(grep -c '^  ..' "$out/refused")" -ge 1 ] || fail "no advice: $(cat "$out/refused")"
}

# on_terminal COMMAND: what a terminal is given, which acts on control characters and reversed text.
on_terminal() {
	script -qec "$1" /dev/null </dev/null | tr -d '\r'
}

milliseconds() {
	echo $((${EPOCHREALTIME/[.,]/} / 1000))
}

# spawn NAME ARGUMENT...: `synod ARGUMENT...` in the background, its output in $out/NAME, its id in
# $pid.  An interrupt is not ignored, as it otherwise is in the background of a script.
spawn() {
	local name=$1
	shift
	env --default-signal=INT "$SYNOD_BIN/synod" "$@" >"$out/$name" 2>&1 &
	pid=$!
}

# keeper PROCESS: the process that it has started, which for `synod lock` or `run` is that with the session.
keeper() {
	local children
	children=$(grep -lsx "PPid:.$1" /proc/[0-9]*/status | cut -d/ -f3 | sort -n) || true
	[ -n "$children" ] || fail "$1 has no child"
	head -n 1 <<<"$children"
}
