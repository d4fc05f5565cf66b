# Compares a client library on Synod with a peer's library on the peer: sourced by go.sh, java.sh and typescript.sh.
#
# Each system has three members on loopback, without TLS, and with its default durability: a majority has synced a write before
# it is acknowledged.  Synod's writers move to the leader, so the peer is also measured with its leader as the only endpoint.
#
#   BENCH_SECONDS  of each turn, after 1 s that is not counted (5)     BENCH_RUNS  turns, of which the median is printed (5)
#   BENCH_WARMUP   seconds of each workload and library before the turns, for JIT compilers
#   TMPDIR         where the members write: use a real disk
#
# One process runs all turns.  It reads lines of "LIBRARY ENDPOINTS WORKLOAD SECONDS", and responds to each with the operations
# per second and its own CPU time per operation in microseconds.
# shellcheck shell=bash

: "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
# shellcheck source=tests/bench/statistics.sh
. tests/bench/statistics.sh
ENSEMBLE_SECURE=no # like the peers

# start_systems zookeeper|etcd LOAD_COMMAND...
start_systems() {
	ensemble_start a b c
	PEER=$1 PEER_PORTS=$(three_ports)
	"start_$PEER" "$ENSEMBLE_DIR" "$PEER_PORTS"
	leader_port "$PEER" "$PEER_PORTS" >/dev/null
	coproc LOAD { exec "${@:2}"; }
	# shellcheck disable=SC2034 # ensemble_cleanup stops it
	MEMBER_PID[load]=$!
}

# turn LIBRARY[@leader|@synod] WORKLOAD SECONDS: with @synod, a client of ZooKeeper uses Synod's ZooKeeper port.
turn() {
	local endpoints result
	case $1 in
	synod) endpoints=$ENDPOINTS ;;
	*@synod) endpoints=$(ensemble_zookeeper) ;;
	*@leader) endpoints=127.0.0.1:$(leader_port "$PEER" "$PEER_PORTS") ;;
	*) endpoints=127.0.0.1:${PEER_PORTS//,/,127.0.0.1:} ;;
	esac
	settle
	echo "${1%@*} $endpoints $2 $3" >&"${LOAD[1]}"
	read -r -t $(($3 + 120)) -u "${LOAD[0]}" result || fail "the load failed in $1 $2"
	echo "$result"
}

# compare writes|locks|reads|starts PEER_LIBRARY...
compare() {
	local workload=$1 round library libraries=(synod) rate cpu range own=
	for library in "${@:2}"; do
		libraries+=("$library")
		[[ $library == *@synod ]] || libraries+=("$library@leader")
	done
	for library in synod "${@:2}"; do turn "$library" "$workload" "$BENCH_WARMUP" >/dev/null; done
	for ((round = 0; round < BENCH_RUNS; round++)); do
		for library in "${libraries[@]}"; do turn "$library" "$workload" "$BENCH_SECONDS" >>"$ENSEMBLE_DIR/$workload.$library"; done
	done
	case $workload in
	writes) echo 'writes of 256 bytes to 1,024 keys, 64 in flight on one client' ;;
	locks) echo 'lock hand-offs between 8 clients' ;;
	reads) echo 'reads of 300 KB, one at a time' ;;
	starts) echo 'processes that load the library, connect and read a small value' ;;
	esac
	for library in "${libraries[@]}"; do
		read -r rate cpu range < <(median_and_range <"$ENSEMBLE_DIR/$workload.$library")
		own=${own:-$rate}
		printf '  %-22s %6s per second %-14s %7s us of client CPU each   ratio %s\n' "$library" "$rate" "$range" "$cpu" \
			"$(awk -v own="$own" -v rate="$rate" 'BEGIN { printf "%.2f", own / rate }')"
	done
}
