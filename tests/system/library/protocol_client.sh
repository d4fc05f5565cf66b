#!/usr/bin/env bash
# docs/reference/protocol.md is enough to write a client: the one in tests/protocol_client follows that page alone and shares no code
# with Synod.  It must match the page's test vectors, work with the `synod` command, and survive the loss of members.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool node nodejs

# member_at ADDRESS: prints the member's name.
member_at() {
	local name
	for name in "${!MEMBER_CLIENTS[@]}"; do
		[ "${MEMBER_CLIENTS[$name]}" != "$1" ] || { echo "$name"; return; }
	done
	return 1
}

# run_scenarios plain|secured: runs them, and kills and restarts members at their request.
run_scenarios() {
	local request argument reply killed requests replies
	mkfifo "$ENSEMBLE_DIR/requests" "$ENSEMBLE_DIR/replies"
	SYNOD_BIN=$SYNOD_BIN SYNOD_ENDPOINTS=$ENDPOINTS ENSEMBLE_PKI=$ENSEMBLE_PKI \
		node tests/protocol_client/check_ensemble.js "$1" >"$ENSEMBLE_DIR/requests" <"$ENSEMBLE_DIR/replies" &
	trap 'kill_own KILL $(jobs -pr); ensemble_cleanup' EXIT
	exec {requests}<"$ENSEMBLE_DIR/requests" {replies}>"$ENSEMBLE_DIR/replies"
	while read -r -u "$requests" request argument; do
		reply=ok
		case $request in
		leader) reply=${MEMBER_CLIENTS[$(ensemble_leader)]} ;;
		kill)
			killed=$(member_at "$argument")
			member_kill "$killed"
			;;
		restart)
			member_start "$killed"
			ensemble_agrees 60
			;;
		passed) return 0 ;;
		esac
		echo "$reply" >&"$replies"
	done
	return 1
}

node tests/protocol_client/check_vectors.js docs/reference/protocol.md

(
	ENSEMBLE_SECURE=no # for a connection without TLS
	ensemble_start a
	run_scenarios plain
)

ensemble_start a b c
ensemble_user ann read,write,create,delete,lock,watch /app read,write,create,delete,watch /services
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" user add bob --file <(echo "correct horse")
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" access grant bob read,write,create /bob
ensemble_agrees 60
run_scenarios secured
