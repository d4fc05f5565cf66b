#!/usr/bin/env bash
# The REST routes that register, report, drain and stream instances, with TLS, access control and a failover.
# test: suite=gate-asan subject=discovery
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user team read,write,create,delete,watch /services/web
ensemble_user reader read,watch /services/web
drive tests/system/http/http_instances.py
