#!/usr/bin/env bash
# A hundred clients that stall in packets of 10 MiB stay within the memory bound, and cost no bystander its session.
# test: suite=nightly run=early omit=asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # or the sessions of the waiting clients would end first
ensemble_start a
export ENSEMBLE_PKI
python3 -B tests/system/zookeeper/large_packets.py stalled "${MEMBER_ZOOKEEPER[a]}" "$ENSEMBLE_DIR/a.log" "${MEMBER_PID[a]}"
member_stop a
