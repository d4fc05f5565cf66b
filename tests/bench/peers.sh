#!/usr/bin/env bash
# Synod, ZooKeeper and etcd side by side, three members of each on loopback with their data on one disk:
# `make bench-peers`.  Needs Debian's zookeeper, etcd-server and libnghttp2-dev.
#
#   BENCH_SECONDS  of each turn (2); three times that for the loads that change many nodes
#   BENCH_RUNS     turns, of which the median is printed (3)
#   BENCH_WARMUP   seconds of load before ZooKeeper is measured (60)
#   BENCH_NODES    of the large data set (1000000); 0 omits it
#   TMPDIR         where all of them write: a real disk, if the figures are to mean anything
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
: "${BENCH_SECONDS:=2}" "${BENCH_RUNS:=3}" "${BENCH_WARMUP:=60}" "${BENCH_NODES:=1000000}"
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble
SYSTEMS=(synod zookeeper etcd zookeeper-leader)
round=0
synod_warmup=0.3  # seconds of each turn; the other systems always have 0.3
suspends_synod=no # during the turns of the other systems

zookeeper_leader() {
	local port
	for port in $(tr , ' ' <"$PEERS_DIR/zookeeper.ports"); do
		(exec 3<>"/dev/tcp/127.0.0.1/$port" && echo srvr >&3 && grep -q '^Mode: leader' <&3) && echo "$port" && return
	done
	return 1
}

# All ports of a system.  Each round starts at the next one, so a single connection visits every member.
ports_of() {
	local ports
	[ "$1" != zookeeper-leader ] || { zookeeper_leader; return; }
	IFS=, read -ra ports <"$PEERS_DIR/$1.ports"
	echo "${ports[round % 3]},${ports[(round + 1) % 3]},${ports[(round + 2) % 3]}"
}

run_synod() {
	local words=("$1" --existing --nodes "$5")
	case $1 in
	fill) words=(write --nodes "$5") ;;
	create) words=(create) ;;
	local) words=(read --consistency local --existing --nodes "$5") ;;
	esac
	"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" bench "${words[@]}" --prefix "/bench-$5" --seconds "$2" --warmup "$synod_warmup" \
		--outstanding "$3" --connections "$4" |
		awk '{ gsub(",", "") } NR == 1 { rate = $2 } NR == 2 { print rate " per second, p50 " $5 " us, p99 " $9 " us" } /^errors/ { exit 1 }'
}

# run SYSTEM WORKLOAD SECONDS OUTSTANDING CONNECTIONS NODES
run() {
	if [ "$1" = synod ]; then
		run_synod "${@:2}"
	else
		"$PEERS_DIR/load" "${1%-leader}" "$(ports_of "$1")" "${@:2}"
	fi
}

# Wait up to 20 s for the background work of the previous turn, which must not slow down the next system.
settle() {
	local before after
	for _ in {1..100}; do
		before=$(awk '/^cpu / { print $5 }' /proc/stat)
		sleep 0.2
		after=$(awk '/^cpu / { print $5 }' /proc/stat)
		((after - before >= 16 * $(nproc))) && return
	done
}

signal_synod() {
	kill "-$1" "${MEMBER_PID[a]}" "${MEMBER_PID[b]}" "${MEMBER_PID[c]}"
}

# measure TITLE WORKLOAD SECONDS OUTSTANDING CONNECTIONS NODES: prints each system's median turn, and Synod's ratio to it.
measure() {
	local title=$1 system median own
	shift
	for ((round = 0; round < BENCH_RUNS; round++)); do
		for system in "${SYSTEMS[@]}"; do
			[ "$suspends_synod" = no ] || signal_synod "$([ "$system" = synod ] && echo CONT || echo STOP)"
			settle
			run "$system" "$@" >>"$PEERS_DIR/$system.turns" || { echo "$title: $system failed" >&2; exit 1; }
		done
	done
	signal_synod CONT
	echo "$title"
	for system in "${SYSTEMS[@]}"; do
		median=$(sort -n "$PEERS_DIR/$system.turns" | sed -n "$(((BENCH_RUNS + 1) / 2))p")
		[ "$system" != synod ] || own=${median%% *}
		printf '  %-17s %-46s ratio %5s   turns: %s\n' "$system" "$median" \
			"$(awk -v own="$own" '{ printf "%.2f", own / $1 }' <<<"$median")" "$(cut -d ' ' -f 1 "$PEERS_DIR/$system.turns" | xargs)"
		rm "$PEERS_DIR/$system.turns"
	done
}

# Succeeds when the system has started.
fill_small() {
	for _ in {1..60}; do
		run "$1" fill 1 1 1 1000 >"$PEERS_DIR/fill.log" 2>&1 && return
		sleep 0.5
	done
	cat "$PEERS_DIR/fill.log" >&2
	return 1
}

ensemble_start a b c || exit 1
PEERS_DIR=$ENSEMBLE_DIR
"${CC:-cc}" -O2 -std=c11 -D_GNU_SOURCE -o "$PEERS_DIR/load" tests/bench/peers.c -lnghttp2 || exit 1
three_ports >"$PEERS_DIR/zookeeper.ports"
three_ports >"$PEERS_DIR/etcd.ports"
start_zookeeper "$PEERS_DIR" "$(cat "$PEERS_DIR/zookeeper.ports")"
start_etcd "$PEERS_DIR" "$(cat "$PEERS_DIR/etcd.ports")"

for system in synod etcd zookeeper; do
	fill_small "$system" && run "$system" write 2 64 8 1000 >/dev/null || exit 1
done
# Java compiles the code that runs often.
for workload in write create write read write local; do
	run zookeeper "$workload" $(((BENCH_WARMUP + 5) / 6)) 64 8 1000 >/dev/null || exit 1
done

measure 'writes, 1 in flight' write "$BENCH_SECONDS" 1 1 1000
measure 'writes, 64 in flight' write "$BENCH_SECONDS" 64 8 1000
measure 'writes, 256 in flight' write "$BENCH_SECONDS" 256 8 1000
measure 'linearizable reads, 64 in flight' read "$BENCH_SECONDS" 64 8 1000
measure 'local reads, 64 in flight' local "$BENCH_SECONDS" 64 8 1000

# Synod's write buffer would absorb a short turn, and would be emptied at the cost of the next system.  So each turn first brings it
# to its steady state, and the members are suspended in between.
steady_turns() {
	local synod_warmup=15 suspends_synod=yes
	measure "$@"
}

steady_turns 'ephemeral creates with random names, 64 in flight' create $((3 * BENCH_SECONDS)) 64 8 1000
[ "$BENCH_NODES" != 0 ] || exit 0
for system in synod etcd zookeeper; do
	run "$system" fill 1 8 8 "$BENCH_NODES" >/dev/null || exit 1
done
steady_turns "writes, 64 in flight, random among $BENCH_NODES nodes" write $((3 * BENCH_SECONDS)) 64 8 "$BENCH_NODES"
