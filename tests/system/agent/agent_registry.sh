#!/usr/bin/env bash
# The agent's files, registrations and checks, through reloads, restarts and a leave.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/system/agent/registry/run.sh
. tests/system/agent/registry/run.sh
run_driver basics.py a
