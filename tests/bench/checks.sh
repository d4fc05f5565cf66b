#!/usr/bin/env bash
# The cost of health checks: CPU time of three members, and write latency, with and without HTTP checks at 10 s.
# The two cases alternate, each run with a new ensemble on loopback.  The target server is not counted.
#
#   BENCH_CHECKS (10000)     BENCH_SECONDS  per measurement (5)     BENCH_RUNS  per case (5)
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_CHECKS:=10000}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}"
export SYNOD_BIN BENCH_SECONDS

# metric NAME: the sum over all members.
metric() {
	local name
	for name in a b c; do
		member_curl "$name" admin /metrics
	done | awk -v name="synod_$1" '$1 == name { sum += $2 } END { printf "%.6f\n", sum }'
}

# Prints the time, and the members' total CPU seconds, probes, revisions and resident bytes.
sample() {
	local name
	for name in a b c; do
		member_curl "$name" admin /metrics
	done | awk '{ sum[$1] += $2 } END { printf "%f %f %f %f %f\n", sum["synod_member_uptime_seconds"] / 3,
		sum["synod_process_cpu_seconds_total"], sum["synod_check_probes_total"], sum["synod_member_revision"],
		sum["synod_process_resident_bytes"] }'
}

# register COUNT PORT: services of 100 instances each.
register() {
	local i body
	for ((i = 0; i < $1; i++)); do
		body="{\"address\":\"127.0.0.1\",\"port\":$2,\"checks\":[{\"kind\":\"http\",\"target\":\"http://127.0.0.1:$2/health\"}]}"
		((i == 0)) || echo next
		printf 'url = http://%s/v1/services/s%d/i%d\nrequest = PUT\nfail\ndata = %s\n' "${MEMBER_HTTP[a]}" $((i / 100)) "$i" "$body"
	done | curl -sS --no-progress-meter --fail-early --parallel --parallel-max 16 --config - >/dev/null
	until [ "$(metric check_writes_total | cut -d. -f1)" -ge "$1" ]; do sleep 1; done
	sleep 15 # until the probes have fallen into their phases
}

# measure COUNT PORT
measure() {
	local before
	ENSEMBLE_SECURE=no # `make bench-security` measures TLS
	ENSEMBLE_GATEWAYS=yes
	ensemble_start a b c >&2
	[ "$1" = 0 ] || register "$1" "$2"
	before=$(sample)
	sleep "$BENCH_SECONDS"
	echo "$before $(sample)" | awk -v checks="$1" '{ seconds = $6 - $1
		printf "%7d %7.1f %9.0f %7d %7.0f", checks, 100 * ($7 - $2) / seconds, ($8 - $3) / seconds, ($9 - $4) / 3, $10 / 3 / 1048576 }'
	"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" bench write --outstanding 1 --connections 1 --seconds "$BENCH_SECONDS" --json |
		jq -r '[.ops_per_second, .p50_us, .p99_us] | @tsv' | xargs printf ' %9.0f %7.0f %7.0f\n'
}

ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
if [ "${1:-}" = --measure ]; then
	measure "$2" "$3"
	exit $?
fi

work=$(mktemp -d)
trap 'kill_own TERM "${target:-}"; rm -rf "$work"' EXIT
"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -o "$work/target" tests/bench/check_target.c
port=$(free_port)
"$work/target" "$port" &
target=$!
printf '%7s %7s %9s %7s %7s %9s %7s %7s\n' checks 'CPU %' probes/s logged MiB writes/s 'p50 us' 'p99 us'
for ((run = 0; run < BENCH_RUNS; run++)); do
	for count in 0 "$BENCH_CHECKS"; do
		bash tests/bench/checks.sh --measure "$count" "$port"
	done
done
