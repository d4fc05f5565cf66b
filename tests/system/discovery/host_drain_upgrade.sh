#!/usr/bin/env bash
# Node maintenance that began under 0.4.0 holds after an upgrade, and then also covers native instances and resolvers.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.4.0 || skip "the history does not contain 0.4.0"
old=${RELEASED_BIN[0.4.0]}/synod
SYNOD_BIN=${RELEASED_BIN[0.4.0]} ensemble_start a
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=$ENDPOINTS

agent() {
	member_curl a admin "/v1/agent/$1" -f --interface 127.0.0.2 -X PUT -d "${2:-}"
}

gateway_omits_web() {
	member_curl a admin /v1/services/web -f | jq -e '.instances == []'
}

agent service/register '{"Name": "web", "Port": 80}'
"$old" service add jobs --id 1 --address 127.0.0.2 --port 81 --check ttl:1h --initial-status passing
agent 'maintenance?enable=true'
"$old" resolve jobs

ensemble_upgrade
gateway_omits_web
synod host list | grep '^127.0.0.2 .* draining'
until_true eval '! synod resolve web && ! synod resolve jobs'
synod service report jobs 1 warning
exits 3 synod resolve jobs
synod host undrain 127.0.0.2
synod resolve web
synod resolve jobs | grep warning
