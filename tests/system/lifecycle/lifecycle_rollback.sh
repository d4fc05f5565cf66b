#!/usr/bin/env bash
# Life-cycle matrix: an upgrade from the latest release under a hold is rolled back, repeated and finalized.
# A release that has the current level blocks nothing, and can also return after finalization.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
# shellcheck source=tests/support/rollback.sh
. tests/support/rollback.sh

level_rises() {
	[ "$OLD_LEVEL" != "$CURRENT_LEVEL" ]
}

# new_refuses PATTERN ARGUMENT...
new_refuses() {
	! new_synod "${@:2}" >"$out/refused" 2>&1 || fail "not refused: ${*:2}"
	has "$out/refused" "$1" || fail "not '$1' but $(cat "$out/refused")"
}

only_administrators_change_the_hold() {
	local action
	ensemble_user writer read,write,create,delete /
	for action in "$@"; do
		as_user writer new_refuses DENIED upgrade "$action"
	done
	synod -q access revoke writer /
}

hold_is_reported() {
	until_true grep "every member supports feature level $CURRENT_LEVEL, but level $OLD_LEVEL is held" "$out"/[abc].log
	synod status | grep "^feature level $OLD_LEVEL is held; every member supports level $CURRENT_LEVEL"
	synod --json status |
		jq -e "[.members[] | .level == $OLD_LEVEL and .level_held == 1 and .level_supported == $CURRENT_LEVEL] | all"
	synod doctor | grep "^note  ensemble: upgrade: feature level $OLD_LEVEL is held"
	until_true eval 'member_curl a admin /metrics | grep -x "synod_member_level_held 1"'
}

# Finalize, and see that the release no longer starts on the data of member a.
finalize() {
	kill_members c
	members_changed
	until_true upgrade_is "$OLD_LEVEL" true "c is down"
	new_refuses "stays at $OLD_LEVEL: c is down" upgrade finalize
	start_members c
	agree
	until_true upgrade_is "$OLD_LEVEL" true
	synod upgrade finalize
	level_is_current || fail "finalize has returned before the level rose"
	synod --json upgrade finalize | jq -e '.held == false and .level == .level_supported'
	release_refuses_data a
}

use_release "$LATEST_RELEASE"
lifecycle_start
out=$ENSEMBLE_DIR
MEMBER_OPTIONS+=(--audit "$out/audit")

event "the upgrade of all members under a hold, heavy writes, and the rollback"
only_administrators_change_the_hold hold
synod upgrade hold
SYNOD_BIN=$CURRENT
upgrade a b
if level_rises; then
	until_true upgrade_is "$OLD_LEVEL" true "c is too old, l is too old"
	new_refuses "stays at $OLD_LEVEL: c is too old, l is too old" upgrade finalize
fi
upgrade l c
! level_rises || hold_is_reported
only_administrators_change_the_hold finalize release
build_level_3_state
register_hosts
write_heavily
synod -q backup "$out/held.db"
"$OLD_BIN/synodd" --data "$out/old" --prepare --restore "$out/held.db" ||
	fail "$OLD_VERSION cannot restore a backup of level $OLD_LEVEL"
roll_back a b c l
swap_maintenance
check

event "the second upgrade and its finalization"
SYNOD_BIN=$CURRENT
upgrade a b c l
synod -q backup --force "$out/held.db"
state save held
if level_rises; then
	finalize
else
	synod upgrade finalize
	upgrade_is "$OLD_LEVEL" false
	roll_back a
	SYNOD_BIN=$CURRENT
fi
agree
until_true grep '"user":"admin".*"action":"delete","path":"/synod/access/upgrade-hold","result":"OK"' "$out/audit"

event "a restore of a backup that was taken during the hold, which cannot be rolled back"
restore "$out/held.db"
state restored held
until_true level_is_current
synod --json upgrade release | jq -e '.held == false'

lifecycle_end
