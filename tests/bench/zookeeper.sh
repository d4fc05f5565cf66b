#!/usr/bin/env bash
# Synod's ZooKeeper port beside ZooKeeper, three members of each on loopback, under the same load generator:
# `make bench-zookeeper`.
#
#   BENCH_SECONDS  of each run (5)     BENCH_RUNS  in turns, of which the medians are printed (5)
#   BENCH_WARMUP   the limit of ZooKeeper's warm-up with each workload, in seconds (60)
#   TMPDIR         where both write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}" "${BENCH_WARMUP:=60}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
# shellcheck source=tests/bench/statistics.sh
. tests/bench/statistics.sh
ENSEMBLE_SECURE=no # ZooKeeper runs without TLS too
ENSEMBLE_ZOOKEEPER=yes
OUTSTANDING=64 CONNECTIONS=8 SESSIONS=1000
declare -A ports processes

# load SYSTEM WORKLOAD SECONDS
load() { "$out/load" "${ports[$1]}" "$2" "$3" "$OUTSTANDING" "$CONNECTIONS"; }
open_sessions() { "$out/load" "${ports[$1]}" sessions "$SESSIONS"; }

# sum_of SYSTEM FILE PROGRAM: the sum of what the awk PROGRAM prints for that /proc file of each member.
sum_of() {
	local process
	for process in ${processes[$1]}; do awk "$3" "/proc/$process/$2"; done | awk '{ sum += $1 } END { print sum }'
}
# shellcheck disable=SC2016 # awk programs
cpu_ticks() { sum_of "$1" stat '{ print $14 + $15 }'; }
# shellcheck disable=SC2016
resident_kib() { sum_of "$1" status '$1 == "VmRSS:" { print $2 }'; }

# measure SYSTEM WORKLOAD: appends the rate, p50, p99 and the members' CPU time per request to its file.
measure() {
	local before result rate p50 p99 count
	before=$(cpu_ticks "$1")
	result=$(load "$1" "$2" "$BENCH_SECONDS")
	read -r rate p50 p99 count <<<"$result"
	echo "$rate $p50 $p99 $((($(cpu_ticks "$1") - before) * 1000000 / $(getconf CLK_TCK) / count))" >>"$out/$1.$2"
}

# median FILE COLUMN
median() { cut -d ' ' -f "$2" "$1" | median_and_range; }

# row LABEL WORKLOAD COLUMN: the ratio is to ZooKeeper's better placement.
row() {
	awk -v label="$1" -v ours="$(median "$out/synod.$2" "$3")" -v spread="$(median "$out/zookeeper.$2" "$3")" \
		-v leader="$(median "$out/leader.$2" "$3")" 'BEGIN {
			better = (spread + 0 > leader + 0) == (label ~ /per second/) ? spread : leader
			printf "%-36s %24s %24s %24s %7.2f\n", label, ours, spread, leader, better + 0 ? ours / better : 0
		}'
}

ulimit -n "$(ulimit -Hn)"
ensemble_start a b c
out=$ENSEMBLE_DIR
"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -I. -o "$out/load" tests/bench/zookeeper.c shared/zookeeper/{jute,wire}.c \
	shared/base/{buffer,check}.c
ports[synod]=$(ensemble_zookeeper | sed 's/127.0.0.1://g')
processes[synod]=${MEMBER_PID[*]}
ports[zookeeper]=$(three_ports)
# By default it accepts 60 connections of one address, and its short backlog delays a burst of them by seconds.
start_zookeeper "$out" "${ports[zookeeper]}" maxClientCnxns=0 clientPortListenBacklog=4096
processes[zookeeper]="${MEMBER_PID[zookeeper-0]} ${MEMBER_PID[zookeeper-1]} ${MEMBER_PID[zookeeper-2]}"
until "$out/load" "${ports[zookeeper]}" sessions 3 >/dev/null 2>&1; do
	[ "$SECONDS" -lt 120 ] || { echo "ZooKeeper did not start" >&2; tail -n 5 "$out"/zookeeper-*/log >&2; exit 1; }
	sleep 0.5
done
ports[leader]=$(leader_port zookeeper "${ports[zookeeper]}") processes[leader]=${processes[zookeeper]}

for workload in write read mixed; do
	warm_up_row rate load zookeeper "$workload" "$BENCH_SECONDS"
	load synod "$workload" 1
	open_sessions zookeeper
	open_sessions synod
done >/dev/null

for ((run = 0; run < BENCH_RUNS; run++)); do
	for workload in write read mixed; do
		for system in synod zookeeper leader; do measure "$system" "$workload"; done
	done
	for system in synod zookeeper leader; do
		open_sessions "$system" >>"$out/$system.sessions"
		echo $(($(resident_kib "$system") / 1024)) >>"$out/$system.memory"
	done
done

echo "$OUTSTANDING outstanding on $CONNECTIONS connections; medians and ranges of $BENCH_RUNS runs of $BENCH_SECONDS s"
printf '%-36s %24s %24s %24s %7s\n' '' Synod 'ZooKeeper, spread' 'at the leader' ratio
for workload in write read mixed; do
	row "$workload: requests per second" "$workload" 1
	row "$workload: p50 (us)" "$workload" 2
	row "$workload: p99 (us)" "$workload" 3
	row "$workload: CPU per request (us)" "$workload" 4
done
row "opening $SESSIONS sessions (ms)" sessions 1
row "memory of three members (MiB)" memory 1
