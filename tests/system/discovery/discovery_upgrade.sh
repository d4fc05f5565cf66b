#!/usr/bin/env bash
# An upgrade from 0.4.0 loses no kept instance, maintenance, session or lock, and no gateway gives a wrong answer
# meanwhile.  fleet/upgrade.py has the scenario.
# test: run=early
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/system/discovery/fleet/steps.sh
. tests/system/discovery/fleet/steps.sh

released_build 0.4.0 || skip "the history does not contain 0.4.0"
released_build "$UNIVERSAL_CLIENT" || skip "the history does not contain $UNIVERSAL_CLIENT"
clients=${RELEASED_BIN[$UNIVERSAL_CLIENT]}
SYNOD_BIN=${RELEASED_BIN[0.4.0]} ENSEMBLE_SYNOD=$clients/synod
start_deployment

# The driver uses the library of that release too.
drive_with_library() {
	SYNOD_LIBRARY=$clients/libsynod.so.1 PYTHONPATH=$RELEASES/$UNIVERSAL_CLIENT/client/python:$PYTHONPATH \
		drive_with "$1" "" "${SYNOD_PYTHON[@]}"
}

OLD_SOURCES=$RELEASES/0.4.0 run_driver upgrade.py
stop_members
