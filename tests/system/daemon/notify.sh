#!/usr/bin/env bash
# The messages of synodd to a service manager.  tests/packaging/systemd/run.sh has a real one.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

status=0
NOTIFY_SOCKET=relative "$SYNOD_BIN/synodd" --data "$place/unused" 2>"$place/log" || status=$?
[ "$status" = 1 ]
grep -q 'NOTIFY_SOCKET is not the address of a Unix socket' "$place/log"

python3 tests/packaging/systemd/notify.py "$SYNOD_BIN/synodd" "$place"
