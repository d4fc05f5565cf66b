#!/usr/bin/env bash
# The clients behind sessions and leases, and the reasons of checks, across a rolling upgrade from 0.2.0.
set -eu
ENSEMBLE_SECURE=no # client_identity.sh covers access control
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS

upgrade() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
}

has_level_2() {
	ensemble_status --json | jq -e '[.members[].level] | min >= 2'
}

# client_of LEASE
client_of() {
	synod lease show "$1" --json | jq -c '[.address, .client_name, .age_ms != null]'
}

has_reason() {
	synod get /services/web/one | grep -q '"failed_checks"'
}

upgrade a
leases=()
for name in a b; do
	at=(-e "${MEMBER_CLIENTS[$name]}" --client-name early)
	leases+=("$(synod "${at[@]}" lease grant 3600)")
	synod -q "${at[@]}" put --lease "${leases[-1]}" "/$name" x
	synod "${at[@]}" stat "/$name" | grep -qx 'owner_address: -'
	synod "${at[@]}" lock /lock -- "$SYNOD_BIN/synod" "${at[@]}" locks --json /lock |
		jq -e '.[0].contenders[0] | .holds and .address == null and .age_ms == null'
done
ensemble_agrees 60

"$SYNOD_BIN/synod" register web --id one --port 80 --check 'cmd:echo broken; exit 2' &
MEMBER_PID[registration]=$! # so that it ends with the script
until_true has_reason
# An instance is starting until its check has passed once.
"${RELEASED_BIN[0.2.0]}/synod" resolve web --health starting --json | jq -e 'map([.id, .port, .state]) == [["one", 80, "starting"]]'
synod service show web 2>&1 | grep -q 'check-1 .*critical .*broken'
member_kill registration

upgrade b
upgrade c
until_true has_level_2
for lease in "${leases[@]}"; do
	[ "$(client_of "$lease")" = '[null,null,false]' ]
done
[ "$(client_of "$("${RELEASED_BIN[0.2.0]}/synod" lease grant 3600)")" = '["127.0.0.1",null,true]' ]
[ "$(client_of "$(synod --client-name late lease grant 3600)")" = '["127.0.0.1","late",true]' ]
"${RELEASED_BIN[0.2.0]}/synod" lease ls --json | jq -e 'length == 4'
ensemble_agrees 60
