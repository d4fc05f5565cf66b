#!/usr/bin/env bash
# Compare this build with another: `make bench-compare BASELINE=DIR`, where DIR holds synodd and synod.
# The two builds alternate, each run with a new three-member ensemble on loopback.  Prints medians and their ratio.
#
#   BENCH_SECONDS  per measurement (2)     BENCH_RUNS  per build (5)
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=2}" "${BENCH_RUNS:=5}"
export BENCH_SECONDS

native() {
	"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" bench "$@" --seconds "$BENCH_SECONDS" --warmup 0 --json |
		sed -n 's/.*"ops_per_second":\([0-9]*\).*/\1/p'
}

# report TITLE COMMAND...: print the title and the first number of the command's output.
report() {
	local title=$1 output
	shift
	output=$("$@") && [[ $output =~ [0-9]+ ]] || exit 1
	printf '%s\t%s\n' "$title" "${BASH_REMATCH[0]}"
}

# One run of the build in SYNOD_BIN.  $1 is the HTTP and DNS load generator.
measure() {
	local load=$1 http dns
	ENSEMBLE_SECURE=no # `make bench-security` measures TLS
	ENSEMBLE_GATEWAYS=yes
	ensemble_start a b c >&2 || exit 1
	http=${MEMBER_HTTP[a]##*:} dns=${MEMBER_DNS[a]##*:}
	report 'idle member, KiB resident' grep VmRSS "/proc/${MEMBER_PID[a]}/status"
	report 'writes/s, 1 in flight' native write --outstanding 1 --connections 1
	report 'writes/s, 64 in flight' native write --outstanding 64 --connections 8
	report 'linearizable reads/s, 64 in flight' native read --outstanding 64 --connections 8
	report 'local reads/s, 64 in flight' native read --outstanding 64 --connections 8 --consistency local
	curl -fsS -X PUT -d "$(printf '%256s' x)" "http://127.0.0.1:$http/v1/tree/read" >/dev/null || exit 1
	for i in 1 2 3; do
		curl -fsS -X PUT -d "{\"Name\": \"web\", \"ID\": \"web-$i\", \"Address\": \"10.0.0.$i\", \"Port\": 80}" \
			"http://127.0.0.1:$http/v1/agent/service/register" >/dev/null || exit 1
	done
	report 'HTTP GET/s, 64 connections' "$load" GET "$http" /v1/tree/read "$BENCH_SECONDS" 64
	report 'HTTP PUT/s, 64 connections' "$load" PUT "$http" /v1/tree/written "$BENCH_SECONDS" 64
	report 'DNS queries/s, 64 in flight' "$load" dns "$dns" _web._tcp.service.synod "$BENCH_SECONDS" 64
}

if [ "${1:-}" = --measure ]; then
	ENSEMBLE_STEADY=no
	# shellcheck source=tests/support/ensemble.sh
	. tests/support/ensemble.sh
	measure "$2"
	exit
fi

baseline=${1:-}
[ -x "$baseline/synodd" ] || { echo "BASELINE must be a directory with synodd and synod" >&2; exit 2; }
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -o "$results/load" tests/bench/doors.c || exit 1
declare -A programs=([baseline]=$baseline [current]=$SYNOD_BIN)
for ((run = 0; run < BENCH_RUNS; run++)); do
	order=(baseline current)
	((run % 2 == 0)) || order=(current baseline)
	for build in "${order[@]}"; do
		SYNOD_BIN=${programs[$build]} bash tests/bench/compare.sh --measure "$results/load" >>"$results/$build" || exit 1
	done
done

# summary BUILD TITLE: the median, the minimum and the maximum.
summary() {
	awk -F '\t' -v title="$2" '$1 == title { print $2 }' "$results/$1" | sort -n |
		awk '{ value[NR] = $1 } END { print value[int((NR + 1) / 2)], value[1], value[NR] }'
}

printf '%-36s %25s %25s  %s\n' '' 'baseline (min-max)' 'this build (min-max)' ratio
cut -f 1 "$results/current" | awk '!seen[$0]++' | while read -r title; do
	echo "$(summary baseline "$title") $(summary current "$title")" | awk -v title="$title" \
		'{ printf "%-36s %25s %25s  %.2f\n", title, $1 " (" $2 "-" $3 ")", $4 " (" $5 "-" $6 ")", $4 / $1 }'
done
