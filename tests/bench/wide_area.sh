#!/usr/bin/env bash
# Measure writes to three members whose links to each other are delayed by a relay: `make bench-wide-area`.
# Clients reach their member without delay.
#
#   BENCH_ROUND_TRIP_MS  between members (80)     BENCH_SECONDS  of each run (5)
#   BENCH_PLACES         leader follower          BENCH_PARTS    large small
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_ROUND_TRIP_MS:=80}" "${BENCH_SECONDS:=5}"
: "${BENCH_PLACES:=leader follower}" "${BENCH_PARTS:=large small}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble
synod=$SYNOD_BIN/synod
export SYNOD_MOVES=off # a client stays at the member that is being measured

# The members' addresses in `peers` are the relay's.
start() {
	local peer name port routes=()
	ensemble_prepare || return
	ensemble_ports a b c || return
	MEMBER_OPTIONS=(--http off --heartbeat-ms 100
		--election-timeout-min-ms $((BENCH_ROUND_TRIP_MS * 5 + 250)) --link-silence-ms $((BENCH_ROUND_TRIP_MS * 20 + 1000))
		--election-timeout-max-ms $((BENCH_ROUND_TRIP_MS * 10 + 500)))
	for peer in ${ENSEMBLE_PEERS//,/ }; do
		port=$(free_port) || return
		MEMBER_EXTRA[${peer%%=*}]="--listen 127.0.0.1:$port"
		routes+=("${peer##*:}:$port")
	done
	python3 tests/bench/delay_relay.py $((BENCH_ROUND_TRIP_MS / 2)) "${routes[@]}" &
	MEMBER_PID[relay]=$!
	for name in a b c; do
		member_start "$name"
	done
	ensemble_status --wait 30 >/dev/null
}

# rate OPTION...: prints the writes per second of `synod bench write`.
rate() {
	"$synod" bench write --seconds "$BENCH_SECONDS" --json "$@" | python3 -c '
import json, sys
print(round(next(v for k, v in json.loads(sys.stdin.readlines()[-1]).items() if "per_s" in k)))'
}

# The run alone begins once the leader has forgotten the last single write, which takes 5 s.
large() {
	local alone beside options=(--size 16000 --outstanding 64 --connections 1 --nodes 8)
	alone=$(rate "${options[@]}" --warmup 6) || return
	while "$synod" -q put /small 1; do sleep 1; done >/dev/null &
	MEMBER_PID[small]=$!
	beside=$(rate "${options[@]}" --warmup 2) || return
	kill_own TERM "${MEMBER_PID[small]}"
	awk -v a="$alone" -v b="$beside" -v place="$1" 'BEGIN {
		printf "%-8s  16 KB, 64 outstanding:    %6d writes/s alone, %d beside one small write a second (%.2f)\n",
			place, a, b, b / a }'
}

small() {
	local result
	result=$(rate --size 256 --outstanding 6144 --connections 6 --warmup 2) || return
	printf '%-8s  256 B, 6,144 outstanding: %6d writes/s\n' "$1" "$result"
}

start || { echo "the members did not start" >&2 && exit 1; }
echo "round trip between members: $BENCH_ROUND_TRIP_MS ms"
for place in $BENCH_PLACES; do
	name=$(ensemble_leader) || exit 1
	[ "$place" = leader ] || name=$(printf '%s\n' a b c | grep -vx -m 1 "$name")
	export SYNOD_ENDPOINTS=${MEMBER_CLIENTS[$name]}
	for part in $BENCH_PARTS; do
		case $part in
		large) large "$place" ;;
		small) small "$place" ;;
		*) echo "unknown part $part" >&2 && false ;;
		esac || exit 1
	done
done
