#!/usr/bin/env bash
# Life-cycle matrix: an upgrade from 0.1.0 under a hold is rolled back, repeated and finalized.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
# shellcheck source=tests/support/rollback.sh
. tests/support/rollback.sh
use_release 0.1.0

# 0.1.0 has no TLS, access control, gateways, snapshots or learners.
ENSEMBLE_SECURE=no
ENSEMBLE_GATEWAYS=no
MEMBER_OPTIONS=(--segment-bytes 1048576)
ensemble_start a b c
out=$ENSEMBLE_DIR
state_start
state build_core

event "the upgrade of all members under a hold"
new_synod upgrade hold
SYNOD_BIN=$CURRENT
upgrade a b c
until_true upgrade_is 0 true

event "heavy writes and the death of all members"
write_heavily
kill_members a b c
start_members a b c
agree

# Without the hold, the removal of a lost member would raise the level to 1.
event "the loss of a member"
kill_members c
members_changed
until_true upgrade_is 0 true "c is down"
new_refuses "level 0 is held" member remove c
start_members c
agree

event "the rollback"
roll_back a b c
check
upgrade_is 0 true "a is too old, b is too old, c is too old"

event "the second upgrade and its finalization"
SYNOD_BIN=$CURRENT
upgrade a b c
finalize
check
! new_synod ls / | grep upgrade-hold || fail "the hold has left its node behind"

lifecycle_end
