#!/usr/bin/env bash
# Consul sessions of old and new members work on both during a rolling upgrade from 0.2.0, and afterwards.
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

upgrade() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
	until_true member_curl a "" /readyz -f
	until_true member_curl b "" /readyz -f
}

has_level_2() {
	member_curl a "" /v1/status -f | jq -e '[.members[].level] | min >= 2'
}

# has_leases SECONDS: the sorted TTLs, without that of the check.
has_leases() {
	[ "$(member_curl a "" /v1/sessions -f |
		jq -c '[.[] | select(.kind == "lease") | .timeout_ms / 1000] - [9000] | sort')" = "$1" ]
}

has_ended() {
	[ "$(member_curl a "" "/v1/session/info/$1" -f)" = '[]' ]
}

old=$(create b '{"TTL": "600s"}')
upgrade a
mixed=$(create a '{"TTL": "600s"}')
until_true has_leases '[600,615,1200,1215]' # each has a second lease for its lock delay
for member in a b; do
	put "$member" "session/renew/$old"
	put "$member" "session/renew/$mixed"
done
[ "$(put a "kv/old?acquire=$old")" = true ]
[ "$(put b "kv/mixed?acquire=$mixed")" = true ]
put a agent/service/register '{"Name": "web", "Port": 80, "Check": {"TTL": "9000s", "Status": "passing"}}'
checked=$(create a '{"Checks": ["service:web"]}')
put a agent/check/fail/service:web
until_true has_ended "$checked"
put a agent/service/deregister/web

upgrade b
until_true has_level_2
for session in "$old" "$mixed"; do
	put b "session/renew/$session"
	put b "session/destroy/$session"
	has_ended "$session"
done
create b '{"TTL": "600s", "Checks": []}'
until_true has_leases '[1200]'
