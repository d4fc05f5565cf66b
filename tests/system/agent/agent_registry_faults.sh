#!/usr/bin/env bash
# The agent's checks beside those of Consul's agent, and 100 of them through failures of members, the network and the host.
# test: suite=nightly
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
need_tool mount
run_driver faults.py a b c
