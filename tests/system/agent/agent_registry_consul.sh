#!/usr/bin/env bash
# A removed host and an outage of the servers end the same way with synod-agent as with Consul's agent.
# test: suite=nightly
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
run_driver control.py a
