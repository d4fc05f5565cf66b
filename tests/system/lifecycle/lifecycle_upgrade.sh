#!/usr/bin/env bash
# Life-cycle matrix: a rolling upgrade from the latest release without a hold.  Its `synod backup` works before and after.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

# check_restore_by_release FILE: the release must restore this backup of the current level only if it has that level.
check_restore_by_release() {
	local command=("$OLD_BIN/synodd" --data "$out/old" --prepare --restore "$1")
	rm -rf "$out/old"
	if [ "$OLD_LEVEL" = "$CURRENT_LEVEL" ]; then
		"${command[@]}" || fail "$OLD_VERSION cannot restore $1"
		return
	fi
	! "${command[@]}" >"$out/old.out" 2>&1 || fail "$OLD_VERSION has restored $1"
	has "$out/old.out" 'comes from a newer version' || fail "$OLD_VERSION has failed for another reason: $(cat "$out/old.out")"
	[ ! -e "$out/old/namespace.db" ] || fail "the refused restore has left a database"
}

use_release "$LATEST_RELEASE"
lifecycle_start
out=$ENSEMBLE_DIR
build_level_3_state
synod -q backup "$out/before.db"
state save before

SYNOD_BIN=$CURRENT
event "the upgrade of two members"
upgrade a b
check a

event "the upgrade of all members"
upgrade l c
until_true level_is_current
[ "$OLD_LEVEL" -ge 9 ] || state build_level_9_state
check

event "a scheduled backup of level $CURRENT_LEVEL by the command of $OLD_VERSION, and its restore"
synod -q lock /order -- "$CURRENT/synod" -q put /order paid
mkdir "$out/series"
# It writes the backup, but fails if it cannot verify a newer level.
exits $((OLD_LEVEL < CURRENT_LEVEL)) "$OLD_BIN/synod" backup --keep 1 "$out/series"
state save after
check_restore_by_release "$out"/series/*.db
restore "$out"/series/*.db
state restored after
check
[ "$(synod get /order)" = paid ] || fail "the value at a lock's path is lost"
synod -q backup "$out/restored.db"
check_restore_by_release "$out/restored.db"

event "a restore of the backup from before the upgrade"
restore "$out/before.db"
state restored before
until_true level_is_current

lifecycle_end
