#!/usr/bin/env bash
# The demo fails on a false claim, leaves no process behind, ignores the user's settings, and keeps running with KEEP=1.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh

place=$(realpath "$(mktemp -d)")
build="$place/a build" # the printed commands must quote it
trap 'kill -KILL $(processes_of "*") 2>/dev/null || true; rm -rf "$place"' EXIT
failure_context() { tail -n 30 "$place"/*.out; }

# processes_of NUMBER: prints the processes that run in the directory of that demo.
processes_of() {
	find /proc/[0-9]*/cwd -maxdepth 0 -lname "$build/demo/$1" 2>/dev/null | cut -d / -f 3
}

has_no_processes() { [ -z "$(processes_of "$1")" ]; }

until_true() {
	for _ in {1..1200}; do
		! "$@" || return 0
		sleep 0.1
	done
	fail "timed out: $*"
}

# wrap NAME LINE COMMAND...: the demo's program NAME runs the shell line, and then the command.
wrap() {
	local command=(env "ASAN_OPTIONS=${ASAN_OPTIONS:-}" "PATH=$SYNOD_BIN:$PATH" "${@:3}")
	printf '#!/usr/bin/env bash\n%s\nexec %s "$@"\n' "$2" "${command[*]@Q}" >"$build/$1"
	chmod +x "$build/$1"
}

mkdir "$build"
ln -s "$SYNOD_BIN/libsynod.so" "$build"
wrap synodd : synodd
wrap synod : "${SYNOD_SETUP_CLI:-synod}"
wrap python3 : "${SYNOD_PYTHON[@]}"

# Each of these settings would break the demo.
echo 'request = DELETE' >"$place/.curlrc"
demo=(env --default-signal=INT "SYNOD_BIN=$build" "HOME=$place" "SYNOD_CREDENTIALS=$place/missing"
	"PYTHONHOME=$place/missing" http_proxy=invalid:// KEEP=1 bash examples/demo/run.sh)

# The pipe ends only if no remaining process holds the demo's output open.  A new session has no job control, as in a container.
setsid --wait "${demo[@]}" 2>&1 | cat >"$place/kept.out"
[ "${PIPESTATUS[0]}" = 0 ] || fail "the demo failed"
instruction() { sed -n "s/^  $1: *//p" "$place/kept.out"; }

# A false claim: the frozen holder writes without its guard.  This demo runs beside the first.
wrap python3 "[ \$1 != holder.py ] || sed -i 's/, guard=lock//' holder.py" "${SYNOD_PYTHON[@]}"
! "${demo[@]}" >"$place/unguarded.out" 2>&1 || fail "the demo passed without fencing"
grep -q 'write accepted' "$place/unguarded.out"
grep -q "^FAILED: .*refused the former holder's write" "$place/unguarded.out"
grep -q 'logs are in .*/demo/2$' "$place/unguarded.out"
has_no_processes 2

# Ctrl-C goes to the whole process group.
setsid "${demo[@]}" >"$place/interrupted.out" 2>&1 &
until_true grep -qs 'kill -STOP' "$place/interrupted.out"
kill -INT -- "-$!"
! wait $! || fail "the interrupted demo passed"
until_true has_no_processes 2

# The first system is still complete: three members, three web servers, two workers and the caller.
[ "$(processes_of 1 | wc -l)" = 9 ]
curl -q --noproxy '*' -fsS "$(instruction Console)" -L -H 'Accept: text/html' | grep -i '<title>'
SYNOD_CREDENTIALS=$place/missing sh -c "$(instruction 'Use it') --wait 60"
sh -c "$(instruction 'Stop it')"
until_true has_no_processes 1
