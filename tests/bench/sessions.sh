#!/usr/bin/env bash
# Many idle sessions, each with a connection, an ephemeral node and a watch: the CPU time that they cost all members
# together, and what happens to them when the leader is killed.  Fails if a session is lost.
#
#   BENCH_SESSIONS (10000)     BENCH_TIMEOUT_MS  of each session (10000)     BENCH_SECONDS  of the CPU measurement (10)
#   BENCH_KILL  leader, follower or none (leader)                            BENCH_SECURE  TLS and access control (no)
#
# The clients run on the same machine, and need more CPU time than the members.
# There are three voters, and as many learners as the survivors need to stay below 17,000 connections each.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SESSIONS:=10000}" "${BENCH_TIMEOUT_MS:=10000}" "${BENCH_SECONDS:=10}"
: "${BENCH_KILL:=leader}" "${BENCH_SECURE:=no}"

# All clients have one address here, and connect() gets slow when half of its ports lead to one member.  A network
# namespace allows a wider range of ports.
if [ "${1:-}" != --inside ] && unshare -rn ip link set lo up 2>/dev/null; then
	exec unshare -rn bash tests/bench/sessions.sh --inside
elif [ "${1:-}" = --inside ]; then
	ip link set lo up
fi

ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

synod() { "$SYNOD_BIN/synod" -q -e "$ENDPOINTS" --timeout 60 "$@"; }

add_learners() {
	local i
	for ((i = 1; (i + 1) * 17000 < BENCH_SESSIONS; i++)); do
		member_join "l$i" "$(synod member add "l$i" "127.0.0.1:$(free_port)" --learner)"
		members_listen 60
		ENDPOINTS+=,${MEMBER_CLIENTS[l$i]}
	done
	ensemble_agrees 60
}

# Prints the time, and the CPU time of all members, in microseconds.
sample() {
	local pid
	for pid in "${MEMBER_PID[@]}"; do
		cat /proc/"$pid"/task/*/schedstat
	done | awk -v now="${EPOCHREALTIME/[.,]/}" '{ ns += $1 } END { printf "%s %.0f\n", now, ns / 1000 }'
}

# cpu_rate SECONDS: prints the members' microseconds of CPU time per second.
cpu_rate() {
	local before
	before=$(sample)
	sleep "$1"
	echo "$before $(sample)" | awk '{ printf "%.0f\n", ($4 - $2) * 1000000 / ($3 - $1) }'
}

resident_kib() {
	local pid
	for pid in "${MEMBER_PID[@]}"; do
		cat /proc/"$pid"/status
	done | awk '$1 == "VmRSS:" { sum += $2 } END { print sum }'
}

read_counters() {
	echo >&"${CLIENTS[1]}"
	read -r opened failed suspended suspensions overdue expired longest_ms <&"${CLIENTS[0]}"
}

await_sessions() {
	local began=$SECONDS polls=0
	while read_counters && ((opened < BENCH_SESSIONS && failed == 0)); do
		sleep 0.2
		((++polls % 50)) || echo "$opened sessions are open" >&2
	done
	echo "$opened sessions with a timeout of $BENCH_TIMEOUT_MS ms on ${#MEMBER_PID[@]} members, opened in $((SECONDS - began)) s"
	((failed == 0)) || { echo "$failed sessions could not be opened" >&2 && return 1; }
}

measure_idle() {
	sleep $((BENCH_TIMEOUT_MS / 3000 + 4)) # until every session has sent a keepalive, and has its last watch mark
	awk -v all="$(cpu_rate "$BENCH_SECONDS")" -v empty="$empty_cpu" -v kib="$(($(resident_kib) - empty_kib))" \
		-v count="$BENCH_SESSIONS" 'BEGIN {
		printf "per idle session, all members: %.1f us of CPU per second (%.1f with the load of an empty ensemble), %.1f KiB\n",
			(all - empty) / count, all / count, kib / count }'
}

# Waits for a timeout, and then for up to a minute until all clients are connected.
measure_failover() {
	local victim before
	victim=$(ensemble_leader)
	[ "$BENCH_KILL" = leader ] || victim=$(printf '%s\n' a b c | grep -vx -m 1 "$victim")
	read_counters
	before=$suspensions
	member_kill "$victim"
	sleep $((BENCH_TIMEOUT_MS / 1000 + 2))
	for _ in {1..60}; do
		read_counters
		((suspended > 0)) || break
		sleep 1
	done
	echo "$BENCH_KILL killed: $((suspensions - before)) reconnections, the slowest in $longest_ms ms"
}

# The ephemeral nodes show what the ensemble has kept, whatever the clients believe.
report_losses() {
	local lost
	lost=$((BENCH_SESSIONS - $(synod stat /sessions --json | jq '.. | .children? // empty')))
	read_counters
	echo "sessions lost: $lost; reported as expired: $expired; past their client's deadline at some time: $overdue"
	((lost == 0 && expired == 0))
}

ENSEMBLE_SECURE=$BENCH_SECURE # `make bench-security` measures TLS
MEMBER_OPTIONS=(--connections-max 19000)
ensemble_start a b c
"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -I. -o "$ENSEMBLE_DIR/clients" tests/bench/sessions.c \
	-L"$SYNOD_BIN" -Wl,-rpath,"$SYNOD_BIN" -lsynod -pthread
add_learners
# Only after all members listen: an outgoing connection could otherwise take the port of a learner.
[ "${1:-}" != --inside ] || echo 1024 65535 >/proc/sys/net/ipv4/ip_local_port_range
synod put /sessions ''
empty_cpu=$(cpu_rate 2)
empty_kib=$(resident_kib)
coproc CLIENTS { exec "$ENSEMBLE_DIR/clients" "$ENDPOINTS" "$BENCH_SESSIONS" "$BENCH_TIMEOUT_MS"; }
clients_pid=$!
trap '{ kill_own TERM "$clients_pid"; wait "$clients_pid" || true; } 2>/dev/null; ensemble_cleanup' EXIT
await_sessions
measure_idle
[ "$BENCH_KILL" = none ] || measure_failover
report_losses
