# Members whose addresses change, in the script's own network namespace: sourced after ensemble.sh and cli.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables are for ensemble.sh and cli.sh

ip link set lo up
ensemble_prepare
out=$ENSEMBLE_DIR
MEMBER_OPTIONS=(--http off --segment-bytes 1M)

# place NAME=HOST...: sets the peers, and these members' client addresses, for the next starts.
place() {
	local entry
	ENSEMBLE_PEERS='' ENDPOINTS=''
	for entry; do
		MEMBER_CLIENTS[${entry%=*}]=${entry#*=}:7400
		ENSEMBLE_PEERS+=${ENSEMBLE_PEERS:+,}$entry:7401
		ENDPOINTS+=${ENDPOINTS:+,}${entry#*=}:7400
	done
	export SYNOD_ENDPOINTS=$ENDPOINTS
}

# restart NAME...: kills all members, and starts these with empty logs.
restart() {
	local name
	for name in "${!MEMBER_PID[@]}"; do
		! member_runs "$name" || member_kill "$name"
	done
	for name; do
		: >"$ENSEMBLE_DIR/$name.log"
		member_start "$name"
	done
}

# is_listed NAME=HOST...: the membership has these peer addresses.
is_listed() {
	local entry list
	list=$(synod --timeout 5 member list) || return
	for entry; do
		grep -q "^${entry%=*} .*\b${entry#*=}:7401" <<<"$list" || return
	done
}

# serves NAME VALUE: a linearizable read through this member returns VALUE.
serves() {
	[ "$(synod -e "${MEMBER_CLIENTS[$1]}" --timeout 60 get /key)" = "$2" ] || fail "$1 does not serve $2"
}

logs() {
	has "$ENSEMBLE_DIR/$1.log" "$2"
}
