#!/usr/bin/env bash
# Synod, ZooKeeper and etcd side by side, three members of each on loopback with their data on one disk:
# `make bench-peers`.  Needs Debian's zookeeper, etcd-server and libnghttp2-dev.
#
#   BENCH_SECONDS  of each run (2)     BENCH_RUNS  in turns, of which the median is printed (3)
#   BENCH_ALONE    a command that runs the measurements, and keeps others from the machine meanwhile
#   TMPDIR         where all of them write: a real disk, if the figures are to mean anything
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=2}" "${BENCH_RUNS:=3}" "${BENCH_ALONE:=}"

# ---- measuring: this script runs itself for it ----

# run WHOM WHAT OUTSTANDING CONNECTIONS
run() {
	local words=(write)
	case $1-$2 in
	synod-read) words=(read) ;;
	synod-local) words=(read --consistency local) ;;
	esac
	case $1 in
	synod)
		"$SYNOD_BIN/synod" -q bench "${words[@]}" --outstanding "$3" --connections "$4" --seconds "$BENCH_SECONDS" --warmup 0 |
			awk 'NR == 1 { gsub(",", ""); rate = $2 } NR == 2 { gsub(",", ""); print rate " per second, p50 " $5 " us, p99 " $9 " us" }'
		;;
	*) "$PEERS_DIR/load" "$1" "$(cat "$PEERS_DIR/$1.ports")" "$2" "$BENCH_SECONDS" "$3" "$4" ;;
	esac
}

if [ "${1:-}" = --measure ]; then
	for ((round = 0; round < BENCH_RUNS; round++)); do
		while read -r what outstanding connections; do
			for whom in synod zookeeper etcd; do
				run "$whom" "$what" "$outstanding" "$connections" >>"$PEERS_DIR/$what-$outstanding-$whom"
			done
		done <"$PEERS_DIR/cases"
	done
	exit
fi

# ---- three members of each ----

# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble

start_etcd() {
	local clients members all='' name
	IFS=, read -ra clients <"$PEERS_DIR/etcd.ports"
	IFS=, read -ra members <<<"$(three_ports)"
	for i in 0 1 2; do all+=,e$i=http://127.0.0.1:${members[i]}; done
	for i in 0 1 2; do
		name=$PEERS_DIR/etcd-$i
		etcd --name "e$i" --data-dir "$name" --initial-cluster "${all#,}" \
			--listen-peer-urls "http://127.0.0.1:${members[i]}" \
			--initial-advertise-peer-urls "http://127.0.0.1:${members[i]}" \
			--listen-client-urls "http://127.0.0.1:${clients[i]}" \
			--advertise-client-urls "http://127.0.0.1:${clients[i]}" </dev/null >"$name.log" 2>&1 &
		MEMBER_PID[etcd-$i]=$!
	done
}

ensemble_start a b c || exit 1
export PEERS_DIR=$ENSEMBLE_DIR BENCH_SECONDS BENCH_RUNS SYNOD_BIN SYNOD_ENDPOINTS=$ENDPOINTS
"${CC:-cc}" -O2 -std=c11 -D_GNU_SOURCE -o "$PEERS_DIR/load" tests/bench/peers.c -lnghttp2 || exit 1
three_ports >"$PEERS_DIR/zookeeper.ports"
three_ports >"$PEERS_DIR/etcd.ports"
start_zookeeper "$PEERS_DIR" "$(cat "$PEERS_DIR/zookeeper.ports")"
start_etcd

# The first seconds are not measured: Java compiles what it runs often.
for whom in zookeeper etcd synod; do
	for _ in {1..60}; do
		BENCH_SECONDS=4 run "$whom" write 64 8 >"$PEERS_DIR/$whom.warm" 2>&1 && [ -s "$PEERS_DIR/$whom.warm" ] && break
		sleep 0.5
	done
	BENCH_SECONDS=2 run "$whom" read 64 8 >/dev/null || { cat "$PEERS_DIR/$whom.warm"; exit 1; }
done
for what in write read local; do BENCH_SECONDS=6 run zookeeper "$what" 64 8 >/dev/null; done

printf '%s\n' 'write 1 1' 'write 64 8' 'read 64 8' 'local 64 8' >"$PEERS_DIR/cases"
# shellcheck disable=SC2086 # a command with its arguments
$BENCH_ALONE bash tests/bench/peers.sh --measure
while read -r what outstanding _; do
	for whom in synod zookeeper etcd; do
		printf '%-6s %3s outstanding  %-10s %s\n' "$what" "$outstanding" "$whom" \
			"$(sort -n "$PEERS_DIR/$what-$outstanding-$whom" | awk '{ line[NR] = $0 } END { print line[int((NR + 1) / 2)] }')"
	done
done <"$PEERS_DIR/cases"
