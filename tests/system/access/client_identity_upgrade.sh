#!/usr/bin/env bash
# A lease that 0.2.0 granted has no record of its client, and keeps its node.  A later one has that record.
set -eu
ENSEMBLE_SECURE=no # client_identity.sh covers access control
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]}
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS

# client_of LEASE
client_of() {
	synod lease show "$1" --json | jq -c '[.address, .client_name, .age_ms != null]'
}

lease=$(synod lease grant 3600)
synod -q put --lease "$lease" /leased x
ensemble_upgrade
[ "$(client_of "$lease")" = '[null,null,false]' ]
synod stat /leased | grep -qx 'owner_address: -'
[ "$(client_of "$(synod --client-name late lease grant 3600)")" = '["127.0.0.1","late",true]' ]
ensemble_agrees 60
