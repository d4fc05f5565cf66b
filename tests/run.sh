#!/usr/bin/env bash
# Run test programs, keep their output in $B/log, and add up what they report.
#
#     B=build/release tests/run.sh unit/paxos/ballot scenario fuzz/path tests/sim/check.sh
#
# Counts come from cmocka's summary, or that of the stories; a program without one counts as one test.
# Exit status 77 means skipped; tests/support/skip.sh has the functions for scripts.
# Unit tests, stories and fuzz replays run side by side.  So do tests of real processes where each can
# have a network of its own (as root), or their ports could meet; else one by one, as all the rest.
# Tests start in the given order, but those in HEAVY_TESTS run last and alone.  LEFT_OUT describes the tests that the caller omits.
# TEST_EMULATOR names a program that runs the test programs of another architecture.
# The last line is "N passed, M failed"; the exit status says the same.
set -u
: "${B:?names the build directory}"
timeout_s=${TEST_TIMEOUT_S:-300}

command_of() {
	# The alarm() of a test is meant for native speed.  TEST_TIMEOUT_S still applies.
	[[ $1 == tests/* || -z ${TEST_EMULATOR:-} ]] || printf '%s\n' env --ignore-signal=ALRM "$TEST_EMULATOR"
	case $1 in
	*.sh) printf 'bash\n%s\n' "$1" ;;
	*.py) printf '%s\n' bash tests/python/run.sh "$1" ;;
	scenario) printf '%s\n' "$B/scenario" tests/scenario/*.story ;;
	fuzz/*) printf '%s\n' "$B/$1" "tests/fuzz/corpus/${1#fuzz/}" ;;
	*) printf '%s\n' "$B/$1" ;;
	esac
}

# How many tests of a cmocka log passed, failed, were skipped.
count() {
	sed -n "s/^\[  $2 *\] \(.*[^0-9]\)\{0,1\}\([0-9][0-9]*\) test(s).*/\2/p" "$1" |
		awk '{ sum += $1 } END { print sum + 0 }'
}

# The CPU time of all processes that this shell has waited for.
children_cpu_ms() {
	awk -v hz="$(getconf CLK_TCK)" '{ printf "%d", ($16 + $17) * 1000 / hz }' "/proc/$$/stat"
}

run_one() {
	local name=$1 log result reports status group seconds cpu_ms start passed failed skipped verdict
	log=$B/log/${name//\//-}.log
	result=$B/log/${name//\//-}.result
	mapfile -t command < <(command_of "$name")
	start=$(date +%s%N)
	cpu_ms=$(children_cpu_ms)
	# A script may discard the output and the exit status of a process, so ASan reports go to files.
	reports=$(realpath -m "${log%.log}.sanitizer")
	rm -f "$reports".*
	[[ $name != tests/* ]] || command=(env "ASAN_OPTIONS=${ASAN_OPTIONS:-}:log_path=$reports" "${command[@]}")
	timeout --kill-after=10 "$timeout_s" "${command[@]}" >"$log" 2>&1 </dev/null &
	group=$! # timeout makes a process group of its own
	wait "$group"
	status=$?
	# What a test that died has left behind must not disturb the next one.
	kill -KILL -- "-$group" 2>/dev/null
	! grep -sah -m 1 -A 70 'ERROR: [A-Za-z]*Sanitizer' "$reports".* >>"$log" || status=1
	seconds=$(awk -v ns=$(($(date +%s%N) - start)) 'BEGIN { printf "%.1f", ns / 1e9 }')
	cpu_ms=$(($(children_cpu_ms) - cpu_ms))

	passed=$(count "$log" PASSED)
	failed=$(count "$log" FAILED)
	skipped=$(count "$log" SKIPPED)
	if [[ $(tail -n 1 "$log") =~ ^([0-9]+)\ stories,\ ([0-9]+)\ failed$ ]]; then
		failed=${BASH_REMATCH[2]}
		passed=$((BASH_REMATCH[1] - failed))
	fi
	if [ "$status" = 77 ] && [ "$failed" = 0 ]; then
		[ "$skipped" != 0 ] || skipped=1
	# A program that died before its summary: what it had finished still counts.
	elif [ "$status" != 0 ] && [ "$failed" = 0 ]; then
		passed=$(grep -c '^\[       OK \]' "$log")
		failed=1
	elif [ "$status" = 0 ] && [ $((passed + failed + skipped)) = 0 ]; then
		passed=1
	fi
	skipped=$((skipped + $(grep -c '^skipped part: ' "$log")))
	verdict=ok
	if [ "$failed" != 0 ]; then
		verdict=FAIL
	elif [ "$passed" = 0 ]; then
		verdict=skip
	fi
	echo "$passed $failed $skipped $name $cpu_ms" >"$result"
	{
		printf '%-4s %-56s %4d passed' "$verdict" "$name" "$passed"
		[ "$failed" = 0 ] || printf ', %d failed' "$failed"
		[ "$skipped" = 0 ] || printf ', %d skipped' "$skipped"
		printf '  %s s (CPU %s s)\n' "$seconds" $((cpu_ms / 1000))
		sed -n 's/^\(skipped\( part\)\{0,1\}: \|\[  SKIPPED \] 1 test(s): \)/     skipped: /p' "$log"
		if [ "$verdict" = FAIL ]; then
			[ "$status" != 124 ] || echo "     stopped after $timeout_s s"
			echo "     exit status $status; the end of $log:"
			tail -n 80 "$log" | sed 's/^/     | /'
		fi
	} >"$result.text"
	cat "$result.text"
}

case ${1:-} in
--one)
	run_one "$2"
	exit 0
	;;
--apart)
	ip link set lo up && run_one "$2"
	exit 0
	;;
esac

export PATH=$PATH:/usr/sbin:/sbin LC_ALL=C.UTF-8
export SYNODD_CREDENTIALS_FILE= # no test may find a real member on this machine
# The system's Python has the modules that the Makefile installs, and starts faster than a version manager's.
if [ -x /usr/bin/python3 ]; then
	mkdir -p "$B/bin"
	ln -sf /usr/bin/python3 "$B/bin/python3"
	PATH=$(realpath "$B/bin"):$PATH
fi

mkdir -p "$B/log"
chmod 1777 "$B/log" # the sanitizers of other users' processes also write there
rm -f "$B"/log/*.result "$B"/log/*.result.text
together=()
apart=()
heavy=()
alone=()
for name in "$@"; do
	case $name in
	unit/* | scenario | fuzz/* | synod-exhaustive | tests/property/*) together+=("$name") ;;
	system/* | tests/system/* | tests/python/*) if [[ " ${HEAVY_TESTS:-} " == *" $name "* ]]; then heavy+=("$name"); else apart+=("$name"); fi ;;
	*) alone+=("$name") ;;
	esac
done

# side_by_side JOBS NAMES... -- COMMAND...: JOBS at a time, unless TEST_JOBS is set.
side_by_side() {
	local jobs=$1 names=()
	shift
	while [ "$1" != -- ]; do
		names+=("$1")
		shift
	done
	shift
	[ ${#names[@]} = 0 ] || printf '%s\0' "${names[@]}" | xargs -0 -n 1 -P "${TEST_JOBS:-$jobs}" "$@"
}

side_by_side "$(nproc)" "${together[@]}" -- bash "$0" --one
if unshare --net ip link set lo up 2>/dev/null; then
	# These tests wait for two thirds of their time, or for less under a sanitizer.
	[[ $B == *san ]] && jobs_per_cpu=2 || jobs_per_cpu=3
	side_by_side $(($(nproc) * jobs_per_cpu)) "${apart[@]}" -- unshare --net bash "$0" --apart
	TEST_JOBS=1 side_by_side 1 "${heavy[@]}" -- unshare --net bash "$0" --apart
else
	alone=("${apart[@]}" "${heavy[@]}" "${alone[@]}")
fi
for name in "${alone[@]}"; do
	run_one "$name"
done

# CPU time is what limits the gate.
if [ $# -gt 20 ]; then
	sort -k 5,5nr "$B"/log/*.result | awk '
		NR == 1 { print "\nCPU seconds of the most expensive tests:" }
		NR <= 20 && $5 >= 1000 { printf "%6d  %s\n", $5 / 1000, $4 }
		{ sub(/^tests\//, "", $4); sub(/\/.*/, "", $4); total[$4] += $5 }
		END {
			print "CPU seconds by group:"
			fflush()
			for (group in total) printf "%6d  %s\n", total[group] / 1000, group | "sort -nr"
		}'
fi
[ -z "${LEFT_OUT:-}" ] || printf '\nLeft out: %s.\n' "$LEFT_OUT" | fold -s -w 100

cat "$B"/log/*.result 2>/dev/null | awk '
	{ passed += $1; failed += $2; skipped += $3; if ($2) names = names "\n  " $4 }
	END {
		print ""
		if (skipped) print skipped " skipped (their logs say why)"
		if (failed) print "failing:" names
		print passed + 0 " passed, " failed + 0 " failed"
		exit failed != 0
	}'
