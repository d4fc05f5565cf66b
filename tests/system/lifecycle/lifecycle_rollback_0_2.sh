#!/usr/bin/env bash
# Life-cycle matrix: an upgrade from 0.2.0 under a hold is rolled back, repeated and finalized.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
# shellcheck source=tests/support/rollback.sh
. tests/support/rollback.sh
use_release 0.2.0

MEMBER_OPTIONS+=(--journal-keep 1M)
ensemble_start a b c
out=$ENSEMBLE_DIR
MEMBER_OPTIONS+=(--audit "$out/audit")
state_start
state build_core
state build_gateway_state
ensemble_user writer read,write,create,delete /

event "the upgrade of all members under a hold"
as_user writer new_refuses DENIED upgrade hold
new_synod upgrade hold
new_refuses "a is too old, b is too old, c is too old" upgrade finalize
SYNOD_BIN=$CURRENT
upgrade a b
until_true upgrade_is 1 true "c is too old"
new_refuses "stays at 1: c is too old" upgrade finalize
upgrade c
until_true grep "every member supports feature level $CURRENT_LEVEL, but level 1 is held" "$out"/[abc].log

as_user writer new_refuses DENIED upgrade finalize
as_user writer new_refuses DENIED upgrade release
as_user writer upgrade_is 1 true
synod -q access revoke writer /
synod status | grep "^feature level 1 is held; every member supports level $CURRENT_LEVEL"
synod --json status | jq -e "[.members[] | .level == 1 and .level_held == 1 and .level_supported == $CURRENT_LEVEL] | all"
synod doctor | grep '^note  ensemble: upgrade: feature level 1 is held'
until_true eval 'member_curl a admin /metrics | grep -x "synod_member_level_held 1"'
for name in a b c; do
	new_refuses "needs feature level 2, but the level is held" -e "${MEMBER_CLIENTS[$name]}" acl set /app world:anyone:r
done
new_refuses "level is held.*synod upgrade finalize" settings set container_linger_ms 1000

event "heavy writes, a new member that needs a snapshot, and the death of all members"
write_heavily
# 0.2.0 cannot restore a backup that has both access control and sessions, even one of its own.
synod -q access disable
synod -q backup "$out/held-open.db"
synod -q access enable
stop_members a b c # a running member also has the end of the log in memory
start_members a b c
agree
add_member l learner
until_true has "$out/l.log" 'now using the snapshot from member'
agree
state delete_subtree
kill_members a b c l
start_members a b c l
check
synod -q backup "$out/held.db"
state save held

event "the rollback"
roll_back a b c l
check

event "the second upgrade and its finalization"
SYNOD_BIN=$CURRENT
upgrade a b c l
finalize
check
grep '"user":"admin".*"action":"delete","path":"/synod/access/upgrade-hold","result":"OK"' "$out/audit"

event "a restore by the current version of a backup taken during the hold, which cannot be rolled back"
restore "$out/held.db"
state restored held
until_true level_is_current
new_synod --json upgrade release | jq -e '.held == false'

# Last, because 0.2.0 does not keep the lineage: a client that connects gives up its leases.
EVENT="a restore of such a backup by 0.2.0"
SYNOD_BIN=$OLD_BIN
"$OLD_BIN/synod" backup --verify "$out/held-open.db"
restore "$out/held-open.db"
synod -q access enable
new_synod dump /bench | cmp - "$out/before"
upgrade_is 1 true "a is too old, b is too old, c is too old"

lifecycle_end
