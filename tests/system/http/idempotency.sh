#!/usr/bin/env bash
# A POST with an Idempotency-Key returns its first result at every member: under access control,
# without history, after its lease has ended, and after a restart.
# test: suite=check
set -eu
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user ann create /queue
ensemble_user bob create /queue
synod -q put /queue ''

# post MEMBER USER KEY [QUERY]: the status, the Location and the body
post() {
	member_curl "$1" "$2" "/v1/tree/queue/job-${4:-}" -i -d x -H "Idempotency-Key: $3" |
		grep -i -e '^HTTP' -e '^Location' -e '^Synod-Revision' -e '^{' | tr -d '\r' | xargs
}

lease=$(member_curl a admin '/v1/leases?ttl=600' -f -X POST | jq .id)
first=$(post a ann one)
leased=$(post a admin two "?lease=$lease")
[[ $first == *" 201 "*/queue/job-0000000000* && $leased == *" 201 "*/queue/job-0000000001* ]]
[[ $(post b bob one) == *" 201 "*/queue/job-0000000002* ]]

# Ann may not read the history, and the nodes are gone.
synod -q delete /queue/job-0000000000
member_curl a admin "/v1/leases/$lease" -f -X DELETE >/dev/null
member_kill a
member_start a
ensemble_agrees 60
until_true member_curl a ann /readyz -f
for member in a b c; do
	[ "$(post "$member" ann one)" = "$first" ]
	[ "$(post "$member" admin two "?lease=$lease")" = "$leased" ]
done
[ "$(synod ls /queue | wc -l)" = 1 ]
