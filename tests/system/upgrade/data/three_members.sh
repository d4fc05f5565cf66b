# The three members that write or open an archive of tests/data/ensembles: sourced, not run.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables belong to ensemble.sh

# shellcheck source=tests/system/upgrade/data/member.sh
. tests/system/upgrade/data/member.sh

ENSEMBLE_PEERS=a=127.0.0.1:7401,b=127.0.0.1:7431,c=127.0.0.1:7441
MEMBER_CLIENTS=([a]=127.0.0.1:7400 [b]=127.0.0.1:7430 [c]=127.0.0.1:7440)
MEMBER_HTTP=([a]=$HTTP [b]=127.0.0.1:7483 [c]=127.0.0.1:7484)
ENDPOINTS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[b]},${MEMBER_CLIENTS[c]}
SYNOD_ENDPOINTS=$ENDPOINTS

failure_context() { tail -n 12 "$ENSEMBLE_DIR"/[abc].log; }

# start_members NAME...
start_members() {
	local name options
	for name in "$@"; do
		options=(--http "${MEMBER_HTTP[$name]}")
		[ "$SYNOD_BIN" != "${RELEASED_BIN[0.1.0]}" ] || options=() # it has no gateway
		member_start "$name" "${options[@]}"
	done
}

# unpack_ensemble FILE: it has the data directories a, b and c, and from level 1 on the administrator's token.
unpack_ensemble() {
	rm -rf "${ENSEMBLE_DIR:?}"/{a,b,c}{,.log} "$token"
	tar -xJf "$1" --no-same-owner -C "$ENSEMBLE_DIR"
	unset SYNOD_TOKEN
	[ ! -e "$token" ] || use_token
}

# answers_at NAME record|compare ARGUMENT...: the queries go to this member.
answers_at() {
	SYNOD_ENDPOINTS=${MEMBER_CLIENTS[$1]} HTTP=${MEMBER_HTTP[$1]} answers "${@:2}"
}

# levels_are LEVEL NAME...
levels_are() {
	local name
	for name in "${@:2}"; do
		poll_synod status --json | jq -e ".members[] | select(.name == \"$name\") | .level == $1" >/dev/null || return
	done
}
