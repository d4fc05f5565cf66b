#!/usr/bin/env bash
# Clients that connect while dozens of others fill the members' link keep their locks, also with a released library.
set -eu
# shellcheck source=tests/support/transfers.sh
. tests/support/transfers.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"
transfers_start
transfers_run "$LATEST_RELEASE" late-values:36:14:100
