#!/usr/bin/env bash
# What Curator's clients notice when the leader is killed, for three members of Synod and of ZooKeeper:
# `make bench-zookeeper-failover`.  Needs Debian's libcurator-recipes-java, and a JDK.
#
#   BENCH_KILLS  of each system's leader (20)
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_KILLS:=20}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
ENSEMBLE_SECURE=no # ZooKeeper runs without TLS too
ENSEMBLE_ZOOKEEPER=yes

restart_zookeeper() {
	launch_zookeeper "$ENSEMBLE_DIR" "$1"
}

# measure LABEL PORTS RESTART_FUNCTION MEMBER...: runs the clients, executes their commands, and ends the members.
measure() {
	local members=("${@:4}") verb argument member
	java -cp ".$(printf :/usr/share/java/%s.jar slf4j-nop zookeeper curator-recipes)" tests/bench/ZooKeeperFailover.java \
		"$1" "$2" "$BENCH_KILLS" >"$ENSEMBLE_DIR/commands" &
	MEMBER_PID[clients]=$!
	while read -r verb argument <&3; do
		case $verb in
		kill) member_kill "${members[argument]}" ;;
		start) "$3" "${members[argument]}" ;;
		print) echo "$argument" ;;
		esac
	done 3<"$ENSEMBLE_DIR/commands"
	wait "${MEMBER_PID[clients]}"
	MEMBER_PID[clients]=
	for member in "${members[@]}"; do member_kill "$member"; done
}

ensemble_start a b c
mkfifo "$ENSEMBLE_DIR/commands"
echo "$BENCH_KILLS leader kills; each member has two writing clients that share a LeaderLatch"
printf '%-30s %15s %15s %15s\n' 'clients of' disconnections 'latches lost' 'failed writes'
measure Synod "$(ensemble_zookeeper | sed 's/127.0.0.1://g')" member_start a b c
zookeeper_ports=$(three_ports)
start_zookeeper "$ENSEMBLE_DIR" "$zookeeper_ports"
measure ZooKeeper "$zookeeper_ports" restart_zookeeper zookeeper-{0,1,2}
