#!/usr/bin/env bash
# Over ZooKeeper's protocol, writes and sync-then-read are linearizable, pipelines are FIFO, and watches are ordered and
# never lost, while members are killed and restarted.  SEED selects the clients' requests; their interleaving differs
# from run to run.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # the clients send no pings
ensemble_start a b c
ensemble_user app read,write,create,delete,watch /concurrent

# find_member leader|follower
find_member() {
	local leader
	ensemble_agrees 60 || return
	leader=$(ensemble_leader) || return
	case $1/$leader in
	leader/*) echo "$leader" ;;
	follower/a) echo b ;;
	follower/*) echo a ;;
	esac
}

mkfifo "$ENSEMBLE_DIR/commands" "$ENSEMBLE_DIR/responses"
python3 -B tests/system/zookeeper/zookeeper_concurrent.py "${SEED:-1}" "$ENSEMBLE_PKI" app \
	"a=${MEMBER_ZOOKEEPER[a]}" "b=${MEMBER_ZOOKEEPER[b]}" "c=${MEMBER_ZOOKEEPER[c]}" \
	>"$ENSEMBLE_DIR/commands" <"$ENSEMBLE_DIR/responses" &
clients=$!
trap 'kill_own KILL "$clients"; ensemble_cleanup' EXIT
exec 3<"$ENSEMBLE_DIR/commands" 4>"$ENSEMBLE_DIR/responses"
while read -r verb name <&3; do
	case $verb in
	find) name=$(find_member "$name") ;;
	kill) member_kill "$name" ;;
	start)
		member_start "$name"
		members_listen 60
		;;
	esac
	echo "$name" >&4
done
wait "$clients"
