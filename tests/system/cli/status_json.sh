#!/usr/bin/env bash
# The CLI and the REST API report the same fields for status and members.
set -eu
ENSEMBLE_SECURE=no # access control stays disabled
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

MEMBER_OPTIONS=(--site east)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
response=$ENSEMBLE_DIR/response
synod -q put /elected 1

# fetch PATH: the gateway gives the member one second to answer, and then reports it as unreachable.
fetch() {
	member_curl a "" "$1" -f -o "$response" && jq -e 'all(.. | .reachable?; . != false)' "$response"
}

# same_fields FILTER PATH COMMAND...
same_fields() {
	local filter=$1 path=$2 cli http
	shift 2
	cli=$(synod --json "$@" | jq -ce "$filter | keys")
	until_true fetch "$path"
	http=$(jq -ce "$filter | keys" "$response")
	[ "$cli" = "$http" ] || fail "synod $* has $cli, but $path has $http"
}

same_fields . /v1/status status
same_fields '.members[0]' /v1/status status
same_fields '.[0]' /v1/members member list
until_true fetch /v1/status
jq -e '.has_quorum and .leader == "a" and .members[0].access == 1' "$response"
synod --json status | jq -e '.has_quorum and .leader == "a" and .members[0].access == "open"'

until_true synod -q settings set leader_site west
synod --json settings | jq -e '.[] | select(.name == "leader_site") | .value == "west" and .default == null'
synod --json status | jq -e '.members[0] | .site == "east" and .leader_site == "west" and .write_window_bytes > 0'
[[ $(synod status) == *SITE*east* ]] || fail "the table lacks the site"
