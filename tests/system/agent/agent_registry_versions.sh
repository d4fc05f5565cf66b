#!/usr/bin/env bash
# Agents and members of 0.6.0 and of this release in each combination, on one data directory of the agent.
# test: suite=nightly
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build 0.6.0 || skip "the history does not contain 0.6.0"
export MEMBERS_BIN=${RELEASED_BIN[0.6.0]}
run_driver versions.py a
