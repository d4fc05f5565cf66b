# A rolling upgrade without a hold on the state of the life-cycle matrix.  Sourced after lifecycle.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables belong to lifecycle.sh

# check_restore_by_release FILE: the release must restore this backup of the current level only if it has that level.
check_restore_by_release() {
	local command=("$OLD_BIN/synodd" --data "$out/old" --prepare --restore "$1")
	rm -rf "$out/old"
	if [ "$OLD_LEVEL" = "$CURRENT_LEVEL" ]; then
		"${command[@]}" || fail "$OLD_VERSION cannot restore $1"
		return
	fi
	! "${command[@]}" >"$out/old.out" 2>&1 || fail "$OLD_VERSION has restored $1"
	has "$out/old.out" 'needs synod 0.4.0\|comes from a newer version' ||
		fail "$OLD_VERSION has failed for another reason: $(cat "$out/old.out")"
	[ ! -e "$out/old/namespace.db" ] || fail "the refused restore has left a database"
}

# For releases from 0.3.0 on, whose `synod backup` works before and after the upgrade.  Call use_release first.
upgrade_scenario() {
	lifecycle_start
	out=$ENSEMBLE_DIR
	[ "$OLD_LEVEL" -lt 3 ] || build_level_3_state
	synod -q backup "$out/before.db"
	state save before

	SYNOD_BIN=$CURRENT
	event "the upgrade of two members"
	upgrade a b
	check a

	event "the upgrade of all members"
	upgrade l c
	until_true level_is_current
	[ "$OLD_LEVEL" -ge 3 ] || build_level_3_state
	check

	event "a scheduled backup of level $CURRENT_LEVEL by the command of $OLD_VERSION, and its restore"
	synod -q lock /order -- "$CURRENT/synod" -q put /order paid
	mkdir "$out/series"
	"$OLD_BIN/synod" backup --keep 1 "$out/series"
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
}
