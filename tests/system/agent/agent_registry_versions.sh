#!/usr/bin/env bash
# Agents and members of the latest release and of this one in each combination, on one data directory of the agent.
# OLD_VERSION selects another release.
# test: subject=upgrade
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
export OLD_VERSION=${OLD_VERSION:-$LATEST_RELEASE}
released_build "$OLD_VERSION" || skip "the history does not contain $OLD_VERSION"
export MEMBERS_BIN=${RELEASED_BIN[$OLD_VERSION]}
run_driver versions.py a
