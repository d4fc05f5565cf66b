#!/usr/bin/env bash
# Optional parameters and invalid requests of the REST, Consul and DNS gateways, with their exact responses.
# test: suite=check
set -eu
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user outsider read /other
drive tests/system/http/gateway_requests.py
member_stop a
