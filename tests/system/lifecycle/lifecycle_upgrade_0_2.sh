#!/usr/bin/env bash
# Life-cycle matrix: a rolling upgrade from 0.2.0, and a restore of a backup that 0.2.0 wrote.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
use_release 0.2.0

ensemble_start a b c
state_start
add_member l learner
agree
state build_core
state build_gateway_state
backup=$ENSEMBLE_DIR/backup.db

EVENT="a backup by 0.2.0"
backup "$backup"
check

SYNOD_BIN=$CURRENT
enable_zookeeper
event "the upgrade of two members"
upgrade a b
check a

event "the upgrade of all members"
upgrade l c
until_true level_is_current
state build_level_2_state
check

event "a restore of the backup by 0.2.0"
synod backup --verify "$backup"
restore "$backup"
state restored "$backup"
check
until_true level_is_current

lifecycle_end
