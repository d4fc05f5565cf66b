# The one member that writes or opens an archive of tests/data, with the programs in SYNOD_BIN: sourced, not run.
# shellcheck shell=bash

# The data contains the addresses of members and of health checks, so it is opened only in a private network.
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool jq jq
need_tool xz xz-utils
need_namespaces --net
ip link set lo up
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

ensemble_prepare
ENSEMBLE_PEERS=a=127.0.0.1:7401 ENDPOINTS=127.0.0.1:7400
MEMBER_CLIENTS=([a]=$ENDPOINTS)
MEMBER_OPTIONS=(--segment-bytes 1048576)
export SYNOD_ENDPOINTS=$ENDPOINTS HTTP=127.0.0.1:7480 AGENT=127.0.0.1:8500 ZOOKEEPER=127.0.0.1:2181 PYTHONDONTWRITEBYTECODE=1
# What an archive contains: the data directory "a" or "backup", and from 0.2.0 on the administrator's "token".
data=$ENSEMBLE_DIR/a backup=$ENSEMBLE_DIR/backup token=$ENSEMBLE_DIR/token
agent=$ENSEMBLE_DIR/agent # the data directory of an agent, which has an archive of its own

failure_context() { tail -n 12 "$ENSEMBLE_DIR/a.log"; }

# start LEVEL [OPTION...]: LEVEL is the newest that the programs support.  There is no TLS, because certificates expire.
start() {
	local options=("${@:2}")
	[ "$1" -lt 1 ] || options+=(--http "$HTTP")
	[ "$1" -lt 2 ] || options+=(--zookeeper "$ZOOKEEPER" --zookeeper-user admin)
	member_start a "${options[@]}"
	ensemble_serves a || fail "the member does not start"
	[ "$1" = 0 ] || until_true eval "poll_synod status --json | jq -e '.members[0].level == $1'"
}

# open_archive FILE LEVEL: starts the member on the data directory in FILE, or restores the backup in it.
open_archive() {
	rm -rf "$data" "$backup" "$token"
	tar -xJf "$1" --no-same-owner -C "$ENSEMBLE_DIR"
	unset SYNOD_TOKEN
	[ ! -e "$token" ] || use_token
	if [ -f "$backup" ]; then
		synod -q backup --verify "$backup"
		start "$2" --restore "$backup"
	else
		start "$2"
		# 0.1.0 reports the node /synod of its own export as an error, and imports the rest.
		[ ! -d "$backup" ] || exits $(($2 == 0)) synod -q import "$backup" /
	fi
}

# start_agent [NODE ADDRESS]
# shellcheck disable=SC2120 # the arguments are optional
start_agent() {
	chmod 600 "$token"
	"$SYNOD_BIN/synod-agent" --join "$HTTP" --data "$agent" --node "${1:-agent-1}" --advertise "${2:-127.0.0.3}" \
		--http "$AGENT" --dns off --token-file "$token" >>"$ENSEMBLE_DIR/agent.log" 2>&1 &
	MEMBER_PID[agent]=$!
	until_true curl -fsS --noproxy '*' "http://$AGENT/readyz"
}

# open_agent DIRECTORY LEVEL: starts the agent of that folder of tests/data beside its restored backup, from which the
# agent's services are deleted first.  So only the agent's directory can bring them back.
open_agent() {
	open_archive "$1/backup.tar.xz" "$2"
	synod -q delete -r /services/local
	rm -rf "$agent"
	tar -xJf "$1/agent.tar.xz" --no-same-owner -C "$ENSEMBLE_DIR"
	start_agent
	until_true eval 'http catalog/service/local | jq -e "length == 3"'
}

use_token() {
	SYNOD_TOKEN=$(<"$token")
	export SYNOD_TOKEN
}

# http PATH [CURL OPTION...]
http() {
	curl -fsS --noproxy '*' -H "Authorization: Bearer $SYNOD_TOKEN" "${@:2}" "http://$HTTP/v1/$1"
}

# zookeeper_stat PATH: prints the Stat that a ZooKeeper client sees.
zookeeper_stat() {
	python3 -c 'import json, sys, wire
with wire.Client(sys.argv[1]) as client:
    print(json.dumps(client.ok(wire.exists(sys.argv[2]))._asdict()))
    client.call(wire.close_session())' "$ZOOKEEPER" "$1"
}

# answers record|compare ARGUMENT...: see answers.py.  Its queries may call the two functions above.
answers() (
	export -f http zookeeper_stat
	PATH=${ENSEMBLE_SYNOD%/*}:$PATH python3 tests/system/upgrade/data/answers.py "$@"
)
