#!/usr/bin/env bash
# Measure three members on loopback, load generator and all on this machine: `make bench`.
#
#   BENCH_SECONDS  of each run (5)     BENCH_RUNS  of which the median is printed (5)
#   BENCH_PARTS    rates discovery
#   BENCH_MEMBERS  a b c, and any further voters     BENCH_TLS  yes or no (no)
#   TMPDIR         where the members write: a real disk, if the figures are to mean anything
#
# Nothing here passes or fails by time; it fails only when something does not work.
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}" "${BENCH_PARTS:=rates discovery}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/statistics.sh
. tests/bench/statistics.sh
ENSEMBLE_SECURE=${BENCH_TLS:-no}
read -ra members <<<"${BENCH_MEMBERS:-a b c}"

median() {
	sort -n | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'
}

# field KEY FILE: the value of every "KEY": NUMBER.
field() {
	grep -o "\"$1\":[[:space:]]*[0-9.]*" "$2" | grep -o '[0-9.]*$'
}

# measure TITLE ARGUMENT...: medians of the runs, one line.
measure() {
	local title=$1 key
	shift
	: >"$ENSEMBLE_DIR/runs"
	for ((run = 0; run < BENCH_RUNS; run++)); do
		"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" bench "$@" --seconds "$BENCH_SECONDS" --json \
			>>"$ENSEMBLE_DIR/runs" 2>"$ENSEMBLE_DIR/errors" || { cat "$ENSEMBLE_DIR/errors"; exit 1; }
	done
	printf '%-44s %24s' "$title" "$(field ops_per_second "$ENSEMBLE_DIR/runs" | cut -d . -f 1 | median_and_range)"
	for key in p50_us p99_us p999_us max_us; do
		printf ' %9.0f' "$(field "$key" "$ENSEMBLE_DIR/runs" | median)"
	done
	echo
}

memory_mib() {
	awk '/^VmRSS/ { printf "%.1f", $2 / 1024 }' "/proc/${MEMBER_PID[$1]}/status"
}

part_rates() {
	printf '%-44s %24s %9s %9s %9s %9s\n' '' 'per s' 'p50 us' 'p99 us' 'p99.9 us' 'max us'
	measure 'write, 1 outstanding' write --outstanding 1 --connections 1
	measure 'write, 64 outstanding, 8 connections' write --outstanding 64 --connections 8
	measure 'write, 256 outstanding, 8 connections' write --outstanding 256 --connections 8
	measure 'write, 64 connections with 1 outstanding' write --outstanding 64 --connections 64
	measure 'read linearizable, 1 outstanding' read --outstanding 1 --connections 1
	measure 'read linearizable, 64 outstanding' read --outstanding 64 --connections 8
	measure 'read local, 64 outstanding' read --outstanding 64 --connections 8 --consistency local
	measure 'mixed, 64 outstanding' mixed --outstanding 64 --connections 8
}

part_discovery() {
	"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" bench discovery || exit 1
}

ensemble_start "${members[@]}" || exit 1
echo "${#members[@]} members on $(nproc) processors, $(uname -sr), $(stat -f -c %T "$ENSEMBLE_DIR") at ${ENSEMBLE_DIR%/*};" \
	"256-byte values over 1,000 nodes; medians of $BENCH_RUNS runs of $BENCH_SECONDS s"
echo "idle: $(memory_mib a) MiB resident a member"
for part in $BENCH_PARTS; do
	echo
	"part_$part" || exit 1
done
echo "afterwards: $(memory_mib a), $(memory_mib b), $(memory_mib c) MiB resident"
