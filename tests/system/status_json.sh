#!/usr/bin/env bash
# The CLI and the REST API report the same fields for status and members.
set -eu
ENSEMBLE_SECURE=no # access control stays disabled
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
synod -q put /elected 1

# same_fields FILTER PATH COMMAND...
same_fields() {
	local filter=$1 path=$2 cli http
	shift 2
	cli=$(synod --json "$@" | jq -ce "$filter | keys")
	http=$(member_curl a "" "$path" -f | jq -ce "$filter | keys")
	[ "$cli" = "$http" ] || fail "synod $* has $cli, but $path has $http"
}

same_fields . /v1/status status
same_fields '.members[0]' /v1/status status
same_fields '.[0]' /v1/members member list
member_curl a "" /v1/status -f | jq -e '.has_quorum and .leader == "a" and .members[0].access == 1'
synod --json status | jq -e '.has_quorum and .leader == "a" and .members[0].access == "open"'
