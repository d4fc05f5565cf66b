#!/usr/bin/env bash
# The agent registers again what an operator has removed, and serves its programs while the members are down.
# test: suite=nightly
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
run_driver outages.py a
