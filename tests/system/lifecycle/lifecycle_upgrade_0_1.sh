#!/usr/bin/env bash
# Life-cycle matrix: a rolling upgrade from 0.1.0, after which the rest of the state is added.
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
use_release 0.1.0

# 0.1.0 has no TLS, access control, gateways, quotas or learners.
ENSEMBLE_SECURE=no
ENSEMBLE_GATEWAYS=no
MEMBER_OPTIONS=()
ensemble_start a b c
state_start
state build_core
check

SYNOD_BIN=$CURRENT
enable_zookeeper
ENSEMBLE_GATEWAYS=yes
event "the upgrade of two members"
upgrade a b
check a

event "the upgrade of all members"
upgrade c
until_true level_is_current
add_member l learner
agree
state build_gateway_state
state build_level_2_state
check

event "the restart that rewrites the databases with checksums"
stop_members a b c
start_members a b c
check

event "a backup and restore of the upgraded ensemble"
synod -q backup "$ENSEMBLE_DIR/backup.db"
state save upgraded
restore "$ENSEMBLE_DIR/backup.db"
state restored upgraded
check

lifecycle_end
