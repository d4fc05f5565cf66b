#!/usr/bin/env bash
# After an upgrade under a hold, the latest release runs again on the nodes and services that this version has written.
# The life-cycle matrix does this with all kinds of state, which the release has written.
# test: needs=releases omit=asan,coverage
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
# shellcheck source=tests/support/rollback.sh
. tests/support/rollback.sh

use_release "$LATEST_RELEASE"
ensemble_start a b c
out=$ENSEMBLE_DIR
state_start

EVENT="the upgrade under a hold"
synod upgrade hold
SYNOD_BIN=$CURRENT
upgrade a b c
until_true upgrade_is "$OLD_LEVEL" true
state build_core
register_hosts
write_heavily

event "the rollback"
roll_back a b c
swap_maintenance
check
lifecycle_end
