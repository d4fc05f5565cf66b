#!/usr/bin/env bash
# With default timeouts, a member that alone is slow is named and relieved, also beside members of 0.9.0.  CASES selects cases.
# test: suite=nightly run=alone omit=asan needs=firewall,releases
set -eu
# shellcheck source=tests/support/partial_network.sh
. tests/support/partial_network.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$ENSEMBLE_DIR/slow_sync.so" tests/preload/slow_sync.c
drive_network slow
released_build 0.9.0 || skip "the git history does not contain 0.9.0"
RELEASED_PROGRAMS=${RELEASED_BIN[0.9.0]} drive_network mixed
