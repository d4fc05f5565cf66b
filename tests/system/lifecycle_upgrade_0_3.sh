#!/usr/bin/env bash
# Life-cycle matrix: a rolling upgrade from 0.3.0 is held, rolled back, repeated and finalized.  The `synod backup` of
# 0.3.0 works before and after it.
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

old_restore() {
	rm -rf "$out/old"
	"$OLD_BIN/synodd" --data "$out/old" --prepare --restore "$1" >"$out/old.out" 2>&1
}

old_refuses_to_restore() {
	! old_restore "$1" || fail "0.3.0 has restored $1"
	has "$out/old.out" 'needs synod 0.4.0' || fail "0.3.0 has failed for another reason: $(cat "$out/old.out")"
	[ ! -e "$out/old/namespace.db" ] || fail "the refused restore has left a database"
}

SYNOD_BIN=$OLD_BIN
MEMBER_VERSION=([a]=0.3.0 [b]=0.3.0 [c]=0.3.0 [l]=0.3.0)
lifecycle_start
out=$ENSEMBLE_DIR
synod -q backup "$out/before.db"
state save before

event "the upgrade of two members under a hold"
synod upgrade hold
state forget_history # a restarted member takes the hold for a change of permissions
SYNOD_BIN=$CURRENT
upgrade a b
until_true upgrade_is 2 true "c is too old, l is too old"
check a

event "the upgrade of all members, heavy writes, and the rollback"
upgrade l c
until_true grep 'every member supports feature level 3, but level 2 is held' "$out"/[abc].log
write_heavily
synod -q backup "$out/held.db"
old_restore "$out/held.db" || fail "0.3.0 cannot restore a backup of level 2: $(cat "$out/old.out")"
roll_back a b c l
check

event "the second upgrade and its finalization"
SYNOD_BIN=$CURRENT
upgrade a b c l
finalize
state forget_history
check

event "a scheduled backup of level 3 by the command of 0.3.0, and its restore"
synod -q lock /order -- "$CURRENT/synod" -q put /order paid
mkdir "$out/series"
"$OLD_BIN/synod" backup --keep 1 "$out/series"
state save after
old_refuses_to_restore "$out"/series/*.db
restore "$out"/series/*.db
state restored after
check
[ "$(synod get /order)" = paid ] || fail "the value at a lock's path is lost"
synod -q backup "$out/restored.db"
old_refuses_to_restore "$out/restored.db"

event "a restore of the backup from before the upgrade"
restore "$out/before.db"
state restored before
until_true level_is_current

lifecycle_end
