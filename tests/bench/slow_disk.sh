#!/usr/bin/env bash
# The time from the leader's death to the next write when disks have just become slow, for three members of Synod and
# of etcd with default settings, in turns: `make bench-slow-disk`.  Needs etcd, curl, and permission to attach strace,
# which delays the syncs: etcd does not call the C library, so a preloaded one would not.
#
#   BENCH_CASES    SYNC_MS:SLOW for each case; SLOW of the two survivors have the slow disk (0:0 1000:2 1000:1 2000:2)
#   BENCH_RUNS     turns of each (5)
#   BENCH_SECONDS  after which a turn is given up, and counted with that time (60)
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1
: "${BENCH_CASES:=0:0 1000:2 1000:1 2000:2}" "${BENCH_RUNS:=5}" "${BENCH_SECONDS:=60}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
ENSEMBLE_SECURE=no # like etcd
ENSEMBLE_GATEWAYS=yes

# SYSTEM_begin starts the members, sets `leader` to a key of MEMBER_PID, and `survivor` to a follower's HTTP address.
synod_begin() {
	ensemble_start a b c && leader=$(ensemble_leader) || return
	survivor=${MEMBER_HTTP[a]}
	[ "$leader" != a ] || survivor=${MEMBER_HTTP[b]}
}

etcd_begin() {
	local list ports port i
	ensemble_prepare
	list=$(three_ports)
	start_etcd "$ENSEMBLE_DIR" "$list"
	port=$(leader_port etcd "$list") || return
	IFS=, read -ra ports <<<"$list"
	for i in 0 1 2; do
		[ "${ports[i]}" != "$port" ] || leader=etcd-$i survivor=127.0.0.1:${ports[(i + 1) % 3]}
	done
}

synod_write() {
	curl -sf --noproxy '*' --max-time "$BENCH_SECONDS" -X PUT "http://$survivor/v1/kv/key"
}

etcd_write() {
	curl -sf --noproxy '*' --max-time "$BENCH_SECONDS" -d '{"key": "a2V5"}' "http://$survivor/v3/kv/put"
}

# slow_down NAME SYNC_MS
slow_down() {
	strace -fqq -o /dev/null -e trace=fsync,fdatasync -e "inject=fsync,fdatasync:delay_exit=$(($2 * 1000))" -p "${MEMBER_PID[$1]}" \
		2>"$ENSEMBLE_DIR/strace.log" &
	until grep -q '^TracerPid:.[1-9]' "/proc/${MEMBER_PID[$1]}/status"; do
		kill -0 $! || { cat "$ENSEMBLE_DIR/strace.log" >&2; return 1; }
		sleep 0.1
	done
}

# turn SYSTEM SYNC_MS SLOW prints milliseconds.  Writes overlap, so that one that is lost with the leader delays nothing.
turn() (
	slow=$3
	"$1_begin" >/dev/null && sleep 2 && "$1_write" >/dev/null || exit
	for name in "${!MEMBER_PID[@]}"; do
		[ "$name" = "$leader" ] || ((slow-- <= 0)) || slow_down "$name" "$2" || exit
	done
	sleep 1
	began=${EPOCHREALTIME/[.,]/} ends=$ENSEMBLE_DIR/ends
	member_kill "$leader"
	SECONDS=0
	until [ -s "$ends" ] || ((SECONDS >= BENCH_SECONDS)); do
		{ "$1_write" && echo "${EPOCHREALTIME/[.,]/}" >>"$ends"; } >/dev/null 2>&1 &
		sleep 0.5
	done
	echo $((began + BENCH_SECONDS * 1000000)) >>"$ends"
	echo $((($(head -n 1 "$ends") - began) / 1000))
)

declare -A times
for case in $BENCH_CASES; do
	times=()
	for ((run = 0; run < BENCH_RUNS; run++)); do
		for system in synod etcd; do
			times[$system]+=$(turn "$system" "${case%:*}" "${case#*:}")$'\n' || exit 1
		done
	done
	for system in synod etcd; do
		printf %s "${times[$system]}" | sort -n | awk -v title="syncs of ${case%:*} ms on ${case#*:} of 2 survivors, $system" '
			{ s[NR] = $1 / 1000 }
			END { printf "%s: %.2f s (%.2f to %.2f)\n", title, s[int((NR + 1) / 2)], s[1], s[NR] }'
	done
done
