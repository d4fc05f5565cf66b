#!/usr/bin/env bash
# While TLS is being introduced, /v1/status and /v1/members reach the members that do not speak it yet.
set -eu
ENSEMBLE_SECURE=no # the ensemble begins without TLS
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
pki=$ENSEMBLE_DIR/pki
synod init "$pki" --member "a=${MEMBER_CLIENTS[a]},b=${MEMBER_CLIENTS[b]},c=${MEMBER_CLIENTS[c]}" >/dev/null
member_stop a
synod -q -e "$ENDPOINTS" put /elected 1 # by b and c
member_start a --tls optional --tls-certificate "$pki/a/a.crt" --tls-key "$pki/a/a.key" \
	--tls-members "$pki/a/members.crt" --tls-clients "$pki/a/clients.crt"
ensemble_agrees 60

# has_three PATH FILTER
has_three() {
	member_curl a "" "$1" -f | jq -e "[$2] | length == 3"
}

until_true has_three /v1/status '.members[] | select(.reachable and .name != "")'
until_true has_three /v1/members '.[] | select(.matched > 0)'
