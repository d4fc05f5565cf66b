#!/usr/bin/env bash
# A Consul session of 0.2.0, which has a second lease for its lock delay, works after an upgrade.
set -eu
ENSEMBLE_SECURE=no # 0.2.0 needs permission on /consul
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]} ensemble_start a b
export SYNOD_ENDPOINTS=$ENDPOINTS

# put MEMBER PATH [BODY]
put() {
	member_curl "$1" "" "/v1/$2" -f -X PUT -d "${3:-}"
}

create() {
	put "$1" session/create "$2" | jq -er .ID
}

# has_leases SECONDS: the sorted TTLs.
has_leases() {
	[ "$(member_curl a "" /v1/sessions -f |
		jq -c '[.[] | select(.kind == "lease") | .timeout_ms / 1000] | sort')" = "$1" ]
}

has_ended() {
	[ "$(member_curl a "" "/v1/session/info/$1" -f)" = '[]' ]
}

old=$(create b '{"TTL": "600s"}')
[ "$(put a "kv/before?acquire=$old")" = true ]
ensemble_upgrade
has_leases '[600,615]'
for member in a b; do
	put "$member" "session/renew/$old"
done
[ "$(put a "kv/after?acquire=$old")" = true ]
member_curl b "" /v1/kv/?recurse -f | jq -e --arg id "$old" 'map(.Session) == [$id, $id]'
put b "session/destroy/$old"
has_ended "$old"
create b '{"TTL": "600s", "Checks": []}'
until_true has_leases '[1200]'
