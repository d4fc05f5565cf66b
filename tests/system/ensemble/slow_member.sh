#!/usr/bin/env bash
# With default timeouts, a member that alone is slow is named and relieved.  CASES selects cases.
# test: suite=nightly run=alone omit=asan needs=firewall
set -eu
# shellcheck source=tests/support/partial_network.sh
. tests/support/partial_network.sh

"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$ENSEMBLE_DIR/slow_sync.so" tests/preload/slow_sync.c
drive_network slow
