#!/usr/bin/env bash
# Storms, deploys, pushes, listings, locks, counters and queues on Synod, ZooKeeper 3.9, etcd and Consul:
# `make bench-peers BENCH_PARTS=loads`.
# Reports each turn on standard error, and prints the results for docs/internals/benchmarks.md.
# ZooKeeper and etcd run twice: with the clients spread over the members, and with all at the leader.
# Consul's column needs the consul that .ci/tools.sh installs.
#
#   BENCH_ROWS     any of the rows below (all)
#   BENCH_CLIENTS  Synod's clients: any of go, c, zookeeper, curator, consul and stream (all)
#   BENCH_PEERS    any of zookeeper, etcd and consul (all)
#   BENCH_RUNS     turns, of which the median and the range are printed (3)
#   BENCH_SECONDS  of a turn that measures a rate (3)
#   BENCH_PERCENT  of the clients and nodes of each row (100)
#   BENCH_WARMUP   seconds of mixed load for a new ZooKeeper or Curator, and the limit of each row's own warm-up (60)
#   BASELINE       also measure the programs in this directory, such as ../other/build/release, with the libraries of its checkout
#   TMPDIR         where the members write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_ROWS:=storm deploy push locks handoffs counter counter-1 queue queue-1 children load writes storm-tls}"
: "${BENCH_CLIENTS:=go c zookeeper curator consul stream}"
: "${BENCH_PEERS=zookeeper etcd consul}" "${BENCH_RUNS:=3}" "${BENCH_SECONDS:=3}" "${BENCH_PERCENT:=100}" "${BENCH_WARMUP:=60}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh

# The workload, what is measured, the number of clients or nodes, Synod's clients, the peers, and the title.
declare -A ROWS=(
	[storm]='storm time 5000 go,c,zookeeper,consul zookeeper,etcd,consul SIZE clients connect, register and resolve'
	[storm-tls]='storm time 5000 go,c etcd SIZE clients connect with TLS, register and resolve'
	[deploy]='deploy time 1000 go,c,zookeeper zookeeper,etcd 200 instances are replaced under SIZE resolvers'
	[push]='push time 2000 go,c,zookeeper,consul,stream zookeeper,etcd,consul 300 KB reach SIZE watchers'
	[locks]='locks rate 0 go,c,zookeeper,consul zookeeper,etcd,consul locks with new names'
	[handoffs]='handoffs rate 0 go,c,zookeeper,consul zookeeper,etcd,consul hand-offs of one lock'
	[counter]='counter rate 100 c,curator zookeeper,etcd additions to a counter by SIZE clients'
	[counter-1]='counter rate 1 c,curator zookeeper,etcd additions to a counter by one client'
	[queue]='queue rate 100 c,curator zookeeper,etcd items through a queue with SIZE clients'
	[queue-1]='queue rate 1 c,curator zookeeper,etcd items through a queue with one client'
	[children]='children rate 10000 zookeeper zookeeper getChildren of SIZE'
	[load]='load time 100000 go,c,zookeeper,consul zookeeper,etcd,consul loading SIZE nodes'
	[writes]='writes rate 1000000 go,c zookeeper,etcd writes among SIZE nodes'
)
# The commits of one operation, for the rows in which no operations overlap.
declare -A COMMITS=([handoffs]=1 [counter-1]=1 [queue-1]=2)
declare -A MEMBERS=([synod]='a b c' [baseline]='p q r'
	[zookeeper]=$(echo zookeeper-{0..2}) [etcd]=$(echo etcd-{0..2}) [consul]=$(echo consul-{0..2}))
declare -A ADDRESSES=() IS_WARM=() # by SYSTEM/CLIENT
BUILDS=(synod ${BASELINE:+baseline})
declare -A PROGRAMS=([synod]=$SYNOD_BIN [baseline]=${BASELINE:-})
TLS_FILES=
ADMIN=() # the environment of the command-line client
PATH=$PWD/build/ci/consul/bin:$PATH

is_in() {
	[[ " ${2//,/ } " == *" $1 "* ]]
}

# ask_curator WORD...: one turn of loads/Recipes.java.
ask_curator() {
	local result
	echo "$@" >&"${CURATOR[1]}" && read -r result <&"${CURATOR[0]}" && [ "$result" != failed ] && echo "$result"
}

# run SYSTEM/CLIENT[@leader] WORKLOAD SIZE [OPTION...]
run() {
	local name pids='' holder=() system=${1%/*} target=${1%@leader} program=loads
	local endpoints=${ADDRESSES[$target]}
	[ "$1" = "$target" ] || endpoints=127.0.0.1:$(leader_port "$system" "${endpoints//127.0.0.1:/}")
	for name in ${MEMBERS[$system]}; do pids+=" ${MEMBER_PID[$name]}"; done
	if [[ $target == */curator ]]; then
		ask_curator "$2" "$3" "$BENCH_SECONDS" "$endpoints" "$pids"
		return
	fi
	# An existing session with default settings must survive a storm.
	[[ $2 != storm || -z ${PROGRAMS[$system]:-} ]] ||
		holder=(env "${ADMIN[@]}" "${PROGRAMS[$system]}/synod" -e "${ADDRESSES[$system/c]}" lock /bystander --)
	[ "$system" != baseline ] || program=loads-baseline
	LD_LIBRARY_PATH=${PROGRAMS[$system]:-$SYNOD_BIN} "${holder[@]}" "$program" -client "${target#*/}" -endpoints "$endpoints" \
		-members "$pids" -tls "$TLS_FILES" -size "$3" -duration "${BENCH_SECONDS}s" "${@:4}" "$2"
}

# run_floor ROW SIZE
run_floor() {
	if [ "$1" = push ]; then floor push "$2" 300000; else floor commit "${COMMITS[$1]}" "$BENCH_SECONDS" "$ENSEMBLE_DIR"; fi
}

start_synod() {
	local build
	ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
	ensemble_start a b c
	[ -z "${BASELINE:-}" ] || start_another_synod "$BASELINE" "${MEMBERS[baseline]}"
	ADMIN=(${SYNOD_CREDENTIALS:+"SYNOD_CREDENTIALS=$SYNOD_CREDENTIALS"})
	unset SYNOD_CREDENTIALS # all clients get TLS_FILES instead
	for build in "${BUILDS[@]}"; do
		ADDRESSES[$build/c]=$(addresses_of MEMBER_CLIENTS "${MEMBERS[$build]}")
		ADDRESSES[$build/zookeeper]=$(addresses_of MEMBER_ZOOKEEPER "${MEMBERS[$build]}")
		ADDRESSES[$build/consul]=$(addresses_of MEMBER_HTTP "${MEMBERS[$build]}")
		ADDRESSES+=([$build/go]=${ADDRESSES[$build/c]} [$build/curator]=${ADDRESSES[$build/zookeeper]})
		ADDRESSES[$build/stream]=${ADDRESSES[$build/consul]}
	done
	[ "$ENSEMBLE_SECURE" != no ] || return 0
	TLS_FILES=$(printf '%s,' "$ENSEMBLE_PKI"/admin/{members.crt,admin.crt,admin.key})
	TLS_FILES=${TLS_FILES%,}
	references_use_tls
	cat "$REFERENCE_CA" "$ENSEMBLE_PKI/a/clients.crt" >"$ENSEMBLE_DIR/both.crt"
	REFERENCE_CA=$ENSEMBLE_DIR/both.crt
}

# has_java SYSTEM/CLIENT
has_java() {
	[[ $1 == zookeeper/* || $1 == */curator ]]
}

# warm_up_java SYSTEM/CLIENT: once, because the turns of some rows are too short to make the common code run often.
warm_up_java() {
	local deadline=$((SECONDS + BENCH_WARMUP)) workload workloads=(storm deploy push handoffs locks) size=300
	has_java "$1" && [ -z "${IS_WARM[$1]:-}" ] || return 0
	IS_WARM[$1]=yes
	if [[ $1 == */curator ]]; then
		[ -n "${CURATOR_PID:-}" ] || coproc CURATOR { exec java -cp "$ZOOKEEPER_JARS" tests/bench/loads/Recipes.java; }
		workloads=(counter queue) size=10
	fi
	while ((SECONDS < deadline)); do
		for workload in "${workloads[@]}"; do
			run "$1" "$workload" "$size" >/dev/null || true # the first turn may be too slow
		done
	done
}

# start_peer SYSTEM
start_peer() {
	local ports deadline=$((SECONDS + 180))
	ports=$(three_ports)
	ADDRESSES[$1/$1]=127.0.0.1:${ports//,/,127.0.0.1:}
	if [ "$1" = zookeeper ]; then
		ADDRESSES[zookeeper/curator]=${ADDRESSES[zookeeper/zookeeper]}
		start_zookeeper "$ENSEMBLE_DIR" "$ports" maxClientCnxns=0 clientPortListenBacklog=4096
	else
		"start_$1" "$ENSEMBLE_DIR" "$ports"
	fi
	until run "$1/$1" ready 0 -limit 20s 2>/dev/null; do
		((SECONDS < deadline)) || fail "$1 did not start: $(tail -qn 5 "$ENSEMBLE_DIR/$1"-0{.,/}log 2>/dev/null)"
		sleep 1
	done
}

# prepare SYSTEM/CLIENT WORKLOAD SIZE
prepare() {
	is_in "$2" 'children load writes' || return 0
	run "$1" "fill-$2" "$3" -limit 30m
}

# warm_up_writes SIZE SYSTEM/CLIENT...: Synod comes last, because it empties its write buffer when it is idle.
# An empty buffer would absorb the turns.
warm_up_writes() {
	local name
	for name in "${@:2}"; do
		[[ -n ${PROGRAMS[${name%/*}]:-} || $name == *@leader ]] || run "$name" writes "$1" -duration "$((BENCH_PERCENT * 100))ms" >/dev/null
	done
	for name in ${BASELINE:+baseline} synod; do
		run "$name/go" writes "$1" -duration "$((BENCH_PERCENT * 600))ms" >/dev/null
	done
}

# measure ROW: appends its turns to the file TURNS.
measure() {
	local workload kind size clients peers title name build target round result runs=()
	read -r workload kind size clients peers title <<<"${ROWS[$1]}"
	size=$(((size * BENCH_PERCENT + 99) / 100))
	title=${title/SIZE/$(sed -E ':again; s/([0-9])([0-9]{3})($|,)/\1,\2\3/; t again' <<<"$size")}
	for name in $BENCH_CLIENTS; do
		is_in "$name" "$clients" || continue
		for build in "${BUILDS[@]}"; do runs+=("$build/$name"); done
		warm_up_java "synod/$name"
	done
	((${#runs[@]} > 0)) || return 0
	for build in "${BUILDS[@]}"; do prepare "$build/go" "$workload" "$size"; done
	for name in $BENCH_PEERS; do
		is_in "$name" "$peers" || continue
		[ -n "${ADDRESSES[$name/$name]:-}" ] || start_peer "$name"
		target=$name/$name
		[[ $name != zookeeper || $clients != *curator* ]] || target=zookeeper/curator
		warm_up_java "$target"
		prepare "$target" "$workload" "$size"
		runs+=("$target")
		[ "$name" = consul ] || runs+=("$target@leader")
	done
	for name in "${runs[@]}"; do
		! has_java "$name" || [[ $name == *@leader ]] || warm_up_row "$kind" run "$name" "$workload" "$size"
	done
	[ "$workload" != writes ] || warm_up_writes "$size" "${runs[@]}"
	[[ $1 != push && -z ${COMMITS[$1]:-} ]] || runs+=(floor)
	for ((round = 0; round < BENCH_RUNS; round++)); do
		for name in "${runs[@]}"; do
			settle
			if [ "$name" = floor ]; then
				result=$(run_floor "$1" "$size")
			else
				result=$(run "$name" "$workload" "$size") || result=failed
			fi
			printf '%s\t' "$title" "$kind" "${name%/*}" "${name#*/}" >>"$TURNS"
			echo "$result" >>"$TURNS"
			echo "$1, $name: $result" >&2
		done
	done
}

# measure_all ROW...: on new ensembles.
measure_all() {
	local row
	[ $# != 0 ] || return 0
	start_synod
	for row in "$@"; do measure "$row"; done
}

plain=() secured=()
for row in $BENCH_ROWS; do
	[ -n "${ROWS[$row]:-}" ] || fail "BENCH_ROWS: there is no row $row; choose from ${!ROWS[*]}"
	if [[ $row == *-tls ]]; then secured+=("$row"); else plain+=("$row"); fi
done
need_namespaces --net
ip link set lo up
ulimit -n "$(ulimit -Hn)"
! is_in consul "$BENCH_PEERS" || have_tool consul >&2 || BENCH_PEERS=${BENCH_PEERS/consul/}

TURNS=$(mktemp)
trap 'rm "$TURNS"' EXIT
(ENSEMBLE_SECURE=no measure_all "${plain[@]}") # like the peers
(measure_all "${secured[@]}")
python3 tests/bench/loads/table.py <"$TURNS"
