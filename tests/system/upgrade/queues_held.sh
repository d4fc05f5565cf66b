#!/usr/bin/env bash
# The queues of libsynod work with a member of 0.10.0 and while level 8 is held.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.10.0 || skip "the history does not contain 0.10.0"
current=$SYNOD_BIN SYNOD_BIN=${RELEASED_BIN[0.10.0]}
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
"$SYNOD_BIN/synod" -q upgrade hold
SYNOD_BIN=$current
drive_with_library tests/system/upgrade/queues_held.py released
member_kill a
member_start a
ensemble_serves a
drive_with_library tests/system/upgrade/queues_held.py held
"$SYNOD_BIN/synod" -q upgrade finalize
drive_with_library tests/system/upgrade/queues_held.py finalized
