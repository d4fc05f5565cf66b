#!/usr/bin/env bash
# No lookup is empty while all instances are cut off, even during a rolling upgrade, a leader change or a restart.
#
# fleet/partition.py has the scenarios.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/system/discovery/fleet/steps.sh
. tests/system/discovery/fleet/steps.sh

released_build "$LATEST_RELEASE" || skip "the history does not contain $LATEST_RELEASE"
ENSEMBLE_GATEWAYS=yes
SYNOD_BIN=${RELEASED_BIN[$LATEST_RELEASE]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user server read,write,create,delete,watch /services
ensemble_user caller read,watch /services
restart c

CURRENT_LEVEL=$CURRENT_LEVEL run_driver partition.py

# Release 0.3.0 kept the mark of a dormant instance in a record whose check passes.  The mark must not hide it.
setup_synod -q service add marked --id one --port 80 --check external --initial-status passing
setup_synod -q set /services/marked/one "$(setup_synod get /services/marked/one |
	jq -c '.checks[0] |= . + {dormant: true, silent_since_ms: (.since_ms - 1), deregister_after_ms: 1000}')"
setup_synod get /services/marked/one | grep '"dormant":true'
setup_synod resolve marked
stop_members
