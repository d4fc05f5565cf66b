#!/usr/bin/env bash
# Life-cycle matrix: an upgrade from 0.3.0 under a hold is rolled back, repeated and finalized.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/rollback.sh
. tests/support/rollback.sh
need_tool jq jq
released_build 0.3.0 || skip "the git history does not contain 0.3.0"
OLD_BIN=$RELEASED_0_3 OLD_VERSION=0.3.0 OLD_LEVEL=2

SYNOD_BIN=$OLD_BIN
MEMBER_VERSION=([a]=0.3.0 [b]=0.3.0 [c]=0.3.0 [l]=0.3.0)
lifecycle_start
out=$ENSEMBLE_DIR

event "the upgrade of all members under a hold, heavy writes, and the rollback"
synod upgrade hold
state forget_history # a restarted member takes the hold for a change of permissions
SYNOD_BIN=$CURRENT
upgrade a b
until_true upgrade_is 2 true "c is too old, l is too old"
upgrade l c
until_true grep 'every member supports feature level 3, but level 2 is held' "$out"/[abc].log
write_heavily
synod -q backup "$out/held.db"
"$OLD_BIN/synodd" --data "$out/old" --prepare --restore "$out/held.db" || fail "0.3.0 cannot restore a backup of level 2"
roll_back a b c l
check

event "the second upgrade and its finalization"
SYNOD_BIN=$CURRENT
upgrade a b c l
finalize
agree

lifecycle_end
