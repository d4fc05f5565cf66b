#!/usr/bin/env bash
# Life-cycle matrix: backup and restore.
# test: suite=nightly subject=backup
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

lifecycle_start
backup=$ENSEMBLE_DIR/backup.db

EVENT="a backup"
backup "$backup"
synod backup --verify "$backup"
check # also makes changes that the restore must undo, and issues tokens that it must exceed

event "a restore"
restore "$backup"
state restored "$backup"
check

event "a second restore of the same backup"
restore "$backup"
state restored "$backup"
add_member m learner
check

lifecycle_end
