#!/usr/bin/env bash
# Agents and members of the latest release and of this one in each combination, on one data directory of the agent.
# test: subject=upgrade
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build "$LATEST_RELEASE" || skip "the history does not contain $LATEST_RELEASE"
export MEMBERS_BIN=${RELEASED_BIN[$LATEST_RELEASE]}
run_driver versions.py a
