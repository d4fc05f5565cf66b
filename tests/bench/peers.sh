#!/usr/bin/env bash
# Synod, ZooKeeper and etcd side by side, three members of each on loopback with their data on one disk:
# `make bench-peers`.
#
#   BENCH_PARTS    any of small, create, large, tls and loads (all); loads.sh has the variables of the last.
#                  The rows of small, over 1,000 nodes, are also parts: write-1, write-64, write-256, read and local
#   BENCH_SECONDS  of each turn (5)
#   BENCH_RUNS     turns, of which the median and the range are printed (5)
#   BENCH_WARMUP   seconds of mixed load for a new ZooKeeper, and the limit of each row's own warm-up (60)
#   BENCH_NODES    of the large data set (1000000); 0 omits it
#   BENCH_TUNING   options of the second Synod ensemble for that data set
#   BASELINE       also measure the programs in this directory, such as ../other/build/release
#   TMPDIR         where all of them write: a real disk, if the figures are to mean anything
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
[[ ${BENCH_PARTS:=small create large tls loads} != *loads* ]] || bash tests/bench/loads.sh || exit 1
read -r BENCH_PARTS <<<"${BENCH_PARTS/loads/}"
[ -n "$BENCH_PARTS" ] || exit 0
BENCH_PARTS=${BENCH_PARTS/small/write-1 write-64 write-256 read local}
: "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}" "${BENCH_WARMUP:=60}" "${BENCH_NODES:=1000000}"
: "${BENCH_TUNING:=--cache-bytes 768M --cache-nodes 1100000 --write-buffer-bytes 256M}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
SYSTEMS=(synod ${BASELINE:+baseline} zookeeper etcd zookeeper-leader etcd-leader)
round=0
synod_warmup=0.3 # seconds of each turn; the other systems always have 0.3
suspended=()     # systems that run only during their own turns
declare -A MEMBERS=([synod]='a b c' [synod-tuned]='x y z' [baseline]='p q r' [etcd]='etcd-0 etcd-1 etcd-2'
	[zookeeper]='zookeeper-0 zookeeper-1 zookeeper-2')

# All ports of a system.  Each round starts at the next one, so a single connection visits every member.
ports_of() {
	local ports
	[[ $1 != *-leader ]] || { leader_port "${1%-leader}" "$(<"$PEERS_DIR/${1%-leader}.ports")"; return; }
	IFS=, read -ra ports <"$PEERS_DIR/$1.ports"
	echo "${ports[round % 3]},${ports[(round + 1) % 3]},${ports[(round + 2) % 3]}"
}

# run_synod SYSTEM WORKLOAD SECONDS OUTSTANDING CONNECTIONS NODES
run_synod() {
	local programs=$SYNOD_BIN words=("$2" --existing --nodes "$6")
	[ "$1" != baseline ] || programs=$BASELINE
	case $2 in
	fill) words=(write --nodes "$6") ;;
	create) words=(create) ;;
	local) words=(read --consistency local --existing --nodes "$6") ;;
	esac
	"$programs/synod" -q -e "$(addresses_of MEMBER_CLIENTS "${MEMBERS[$1]}")" bench "${words[@]}" --prefix "/bench-$6" \
		--seconds "$3" --warmup "$synod_warmup" --outstanding "$4" --connections "$5" |
		awk '{ gsub(",", "") } NR == 1 { rate = $2 } NR == 2 { print rate " per second, p50 " $5 " us, p99 " $9 " us" } /^errors/ { exit 1 }'
}

# run SYSTEM WORKLOAD SECONDS OUTSTANDING CONNECTIONS NODES: one process.
run() {
	case $1 in
	synod* | baseline) run_synod "$@" ;;
	*) "$PEERS_DIR/load" "${1%-leader}" "$(ports_of "$1")" "${@:2}" ;;
	esac
}

# members_file SYSTEM FILE: prints that file of /proc for each of its members.
members_file() {
	local name
	for name in ${MEMBERS[${1%-leader}]}; do cat "/proc/${MEMBER_PID[$name]}/$2"; done
}

# members_load SYSTEM: prints the CPU time of its members in a second, in microseconds, during the middle of a turn.
members_load() {
	local warmup=0.3
	[[ $1 != synod* && $1 != baseline ]] || warmup=$synod_warmup
	sleep "$warmup" 0.2
	{
		echo "$EPOCHREALTIME" && members_file "$1" stat
		sleep "$((BENCH_SECONDS - 1)).7"
		echo "$EPOCHREALTIME" && members_file "$1" stat
	} | awk -v hertz="$(getconf CLK_TCK)" 'NF == 1 { sign = sign ? 1 : -1; seconds += sign * $1 } { ticks += sign * ($14 + $15) }
		END { print ticks / hertz / seconds * 1e6 }'
}

# turn SYSTEM WORKLOAD OUTSTANDING CONNECTIONS NODES: several connections are spread over two processes, of which the
# higher latencies count.
turn() {
	local count=$(($4 > 1 ? 2 : 1)) i clients=() load
	[ "$1" != floor ] || { floor commit 1 "$BENCH_SECONDS" "$PEERS_DIR" | sed 's/$/ per second/'; return; }
	for ((i = 0; i < count; i++)); do
		round=$((round + i)) run "$1" "$2" "$BENCH_SECONDS" $(($3 / count)) $(($4 / count)) "$5" >"$PEERS_DIR/result-$i" &
		clients+=($!)
	done
	load=$(members_load "$1")
	for ((i = 0; i < count; i++)); do
		wait "${clients[i]}" && cat "$PEERS_DIR/result-$i" || return
	done >"$PEERS_DIR/results"
	awk -v load="$load" '{ rate += $1; if ($5 > p50) p50 = $5; if ($8 > p99) p99 = $8 }
		END { printf "%d per second, p50 %d us, p99 %d us, members\047 CPU %.1f us\n", rate, p50, p99, load / rate }' "$PEERS_DIR/results"
}

# signal SIGNAL SYSTEM...
signal() {
	local system name
	for system in "${@:2}"; do
		for name in ${MEMBERS[${system%-leader}]:-}; do kill "-$1" "${MEMBER_PID[$name]}"; done
	done
}

# The peak resident memory of a system's three members together.
peak_memory() {
	[ "$1" = floor ] || members_file "$1" status | awk '/^VmHWM/ { sum += $2 } END { printf "peak memory %d MiB", sum / 1024 }'
}

# Prints each system's median turn, the first system's ratio to it, and the range of its turns.
report() {
	local system turns median own=
	for system in "${SYSTEMS[@]}"; do
		mapfile -t turns < <(sort -n "$PEERS_DIR/$system.turns")
		median=${turns[(BENCH_RUNS - 1) / 2]}
		: "${own:=${median%% *}}"
		printf '  %-17s %-68s ratio %5s   range %s-%s   %s\n' "$system" "$median" \
			"$(awk -v own="$own" '{ printf "%.2f", own / $1 }' <<<"$median")" "${turns[0]%% *}" "${turns[-1]%% *}" \
			"$(peak_memory "$system")"
		rm "$PEERS_DIR/$system.turns"
	done
}

# measure TITLE WORKLOAD OUTSTANDING CONNECTIONS NODES
measure() {
	local system SYSTEMS=("${SYSTEMS[@]}")
	[ "$2 $3" != 'write 1' ] || SYSTEMS+=(floor)
	signal STOP "${suspended[@]}"
	warm_up_row rate turn zookeeper "${@:2}"
	for ((round = 0; round < BENCH_RUNS; round++)); do
		for system in "${SYSTEMS[@]}"; do
			signal STOP "${suspended[@]}"
			settle
			signal CONT "$system"
			turn "$system" "${@:2}" >>"$PEERS_DIR/$system.turns" ||
				{ echo "$1: $system failed" >&2; exit 1; }
		done
	done
	signal CONT "${suspended[@]}"
	echo "$1"
	report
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

# start_systems WORKLOAD...: ZooKeeper is warmed up with these.
start_systems() {
	local system workload
	ensemble_start a b c || exit 1
	[ -z "${BASELINE:-}" ] || start_another_synod "$BASELINE" "${MEMBERS[baseline]}" || exit 1
	PEERS_DIR=$ENSEMBLE_DIR
	[ "$ENSEMBLE_SECURE" = no ] || { references_use_tls && export PEERS_PEM=$REFERENCE_PEM; }
	"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -o "$PEERS_DIR/load" tests/bench/peers.c -lnghttp2 -lssl || exit 1
	three_ports >"$PEERS_DIR/zookeeper.ports"
	three_ports >"$PEERS_DIR/etcd.ports"
	start_zookeeper "$PEERS_DIR" "$(cat "$PEERS_DIR/zookeeper.ports")"
	start_etcd "$PEERS_DIR" "$(cat "$PEERS_DIR/etcd.ports")"
	for system in synod ${BASELINE:+baseline} etcd zookeeper; do
		fill_small "$system" && run "$system" write 2 64 8 1000 >/dev/null || exit 1
	done
	for workload in "$@"; do
		run zookeeper "$workload" $(((BENCH_WARMUP + $# - 1) / $#)) 64 8 1000 >/dev/null || exit 1
	done
}

part_write-1() { measure 'writes, 1 in flight' write 1 1 1000; }
part_write-64() { measure 'writes, 64 in flight' write 64 8 1000; }
part_write-256() { measure 'writes, 256 in flight' write 256 8 1000; }
part_read() { measure 'linearizable reads, 64 in flight' read 64 8 1000; }
part_local() { measure 'local reads, 64 in flight' local 64 8 1000; }

# Synod's write buffer would absorb a short turn, and would be emptied at the cost of the next system.  So it is first brought
# to its steady state, and the members are suspended between their turns.
part_create() {
	local synod_warmup=15 suspended=(synod ${BASELINE:+baseline})
	measure 'ephemeral creates with random names, 64 in flight' create 64 8 1000
}

# Random overwrites of 1.5 times the number of nodes reach three quarters of them.
fill_write_buffer() {
	local result writes=0
	while ((2 * writes < 3 * BENCH_NODES)); do
		result=$(run "$1" write 5 1024 8 "$BENCH_NODES") || exit 1
		writes=$((writes + 5 * ${result%% *}))
	done
	signal STOP "$1"
}

part_large() {
	local system options suspended=(synod-tuned synod ${BASELINE:+baseline}) SYSTEMS=(synod-tuned "${SYSTEMS[@]}")
	[ "$BENCH_NODES" != 0 ] || return 0
	read -ra options <<<"$BENCH_TUNING"
	start_another_synod "$SYNOD_BIN" "${MEMBERS[synod-tuned]}" "${options[@]}" || exit 1
	for system in etcd zookeeper "${suspended[@]}"; do
		run "$system" fill 1 8 8 "$BENCH_NODES" >/dev/null || exit 1
	done
	for system in "${suspended[@]}"; do fill_write_buffer "$system"; done
	synod_warmup=10 measure "writes, 64 in flight, random among $BENCH_NODES nodes; tuned: $BENCH_TUNING" write 64 8 "$BENCH_NODES"
}

without_tls() {
	local part
	ENSEMBLE_SECURE=no # the part "tls" measures a secured ensemble
	start_systems write create write read write local
	for part in ${BENCH_PARTS/tls/}; do "part_$part" || exit 1; done
}

with_tls() {
	start_systems write
	measure 'writes, 64 in flight, mutual TLS' write 64 8 1000
}

[ "$BENCH_PARTS" = tls ] || (without_tls) || exit 1
[[ $BENCH_PARTS != *tls* ]] || with_tls
