#!/usr/bin/env bash
# The agent takes over the data directory of release 0.6.0, and registers its checks again with today's definitions.
# test: suite=nightly subject=upgrade
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build 0.6.0 || skip "the history does not contain 0.6.0"
released_build "$UNIVERSAL_CLIENT" || skip "the history does not contain $UNIVERSAL_CLIENT"
export MEMBERS_BIN=${RELEASED_BIN[$UNIVERSAL_CLIENT]} FIRST_AGENT_BIN=${RELEASED_BIN[0.6.0]}
PHASE=stored run_driver versions.py a
