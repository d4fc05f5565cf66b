#!/usr/bin/env bash
# A failing script prints its file, line and command; expected failures print nothing.
# test: suite=check
# shellcheck disable=SC2016 # the scripts under test expand their own text
set -eu
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
script=$work/script
failure_context() { tail -n 20 "$script" "$work/log"; }

# start LINE...: runs a script that has these lines from line 2 on, under `timeout` as in tests/run.sh.
start() {
	printf '%s\n' 'set -eu; . tests/support/cli.sh' "$@" >"$script"
	base=$work timeout 200 bash "$script" >"$work/log" 2>&1 &
	pid=$!
}

# reports STATUS TEXT...
reports() {
	local text
	ends "$1" "$pid"
	for text in "${@:2}"; do
		grep -qF -e "$text" "$work/log" || fail "the report lacks: $text"
	done
}

start 'cd /' '[ 1 = 2 ]'
reports 1 'FAILED: status 1: [ 1 = 2 ]' "at $script:3: [ 1 = 2 ]"

start 'f() {' 'sh -c "exit 4"' '}' 'f >/dev/null 2>&1'
reports 4 "at $script:3: sh -c" "at $script:5: f >"

start 'failure_context() { echo context; }' 'trap "echo cleaned" EXIT' 'cd /' 'exits 3 true >/dev/null 2>&1'
reports 1 context 'FAILED: exit code 0 instead of 3' '|| fail "exit code' "at $script:5: exits 3" cleaned

start 'set +e' 'sh -c "exit 5" || exit'
reports 5 "at $script:3: sh -c"

start 'late() { SECONDS=1000; false; }' 'until_true late'
reports 1 'FAILED: never true: late' "at $script:3: until_true late"

start 'value=$(fail inner)'
reports 1 "$script:2: inner" "at $script:2: value="

start 'part() {' false '}' 'parts_start part' parts_wait
reports 1 "at $script:3: false" "at $script:6: parts_wait"

start 'trap "echo cleaned" EXIT' 'hang() {' 'sh -c "echo hanging; exec sleep 200" 2>/dev/null' '}' hang
until_true has "$work/log" hanging
kill -TERM "$pid"
reports 130 'FAILED: SIGTERM during: sh -c' "at $script:4: sh -c" "at $script:6: hang" cleaned

start 'f() { false; }' 'f || true' '! f' 'exits 1 f' 'f &' 'ends 1 $!' 'value=$(f; true)' 'f | cat' '(exit 3) || true' \
	'(fail expected) 2>/dev/null || true' 'set +e' f 'exit 77'
reports 77
[ ! -s "$work/log" ]

# Every system test uses the mechanism.
if grep -LE '^\s*\. tests/.*/(failure|ensemble|cli|lifecycle|pytest|driver|steps|sasl_member|transfers|partial_network|(registry|liveness)/run)\.sh|^exec bash tests/conformance/run\.sh |^\w+=\w+ exec tests/system/' \
	tests/system/*/*.sh tests/conformance/run.sh | grep .; then
	fail "these scripts must source tests/support/failure.sh"
fi
