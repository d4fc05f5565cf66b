#!/usr/bin/env bash
# While a rollback to 0.5.0 is possible, only records that it serves correctly are written.
# test: suite=nightly
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.5.0 || skip "the history does not contain 0.5.0"
SYNOD_BIN=${RELEASED_BIN[0.5.0]} ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
url='{"Name": "shop", "Address": "https://shop.test/", "Port": 80}'

put() {
	member_curl a admin "/v1/$1" -X PUT -d "${2:-}" "${@:3}"
}

restart_as() {
	member_stop a
	SYNOD_BIN=$1 member_start a
	until_true synod -q put /ready yes
}

tag_count() {
	member_curl a admin '/v1/health/service/web?passing' -f | jq '.[0].Service.Tags | length'
}

synod upgrade hold
restart_as "$SYNOD_BIN"
put agent/service/register "$url" | grep 'until every member has version 0.6.0'
put agent/service/register "$(jq -n '{Name: "web", Port: 80, Tags: [range(70) | tostring], Check: {TTL: "720h"}}')" -f

restart_as "${RELEASED_BIN[0.5.0]}"
put agent/check/pass/service:web '' -f
[ "$(tag_count)" = 64 ]

restart_as "$SYNOD_BIN"
[ "$(tag_count)" = 70 ]
synod service show web --json | jq -e '.instances[0].state == "passing"'
member_curl a admin '/v1/tree/services/web?list&data' -f | grep extra_ttl_ms
synod upgrade finalize
until_true put agent/service/register "$url" -f
