#!/usr/bin/env bash
# Run real Consul client programs against each kind of server; run.sh describes both lists.
#
#     B=build/release SYNOD_BIN=... tests/applications/all.sh "PROGRAM..." "SERVER..." [RUNNER]
#
# RUNNER replaces run.sh, for the clients of another protocol.
set -u
runner=${3:-tests/applications/run.sh}
: "${B:?names the build directory}"
logs=$B/log${3:+/$(basename "$(dirname "$3")")}
mkdir -p "$logs"
passed=0 failed=0 skipped=0

# The runs of one program mostly wait, so they share the machine.
for program in $1; do
	declare -A runs=()
	for server in $2; do
		timeout --kill-after=10 1800 bash "$runner" "$program" "$server" \
			>"$logs/$program-$server.log" 2>&1 </dev/null &
		runs[$server]=$!
	done
	for server in $2; do
		log=$logs/$program-$server.log
		wait "${runs[$server]}"
		case $? in
		0) verdict=ok passed=$((passed + 1)) detail=$(sed -n 's/^version: //p' "$log") ;;
		77) verdict=skip skipped=$((skipped + 1)) detail=$(tail -n 1 "$log") ;;
		*) verdict=FAIL failed=$((failed + 1)) detail="see $log" ;;
		esac
		printf '%-4s %-9s %-8s %s\n' "$verdict" "$program" "$server" "$detail"
		[ "$verdict" != FAIL ] || tail -n 120 "$log" | sed 's/^/     | /'
	done
done
[ "$skipped" = 0 ] || echo "$skipped skipped"
echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
