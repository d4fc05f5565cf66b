#!/usr/bin/env bash
# Packets of up to 10 MiB: writes that cannot be stored, large sets of watches, and too large a result of multiRead.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # the clients send no pings
ensemble_start a
export ENSEMBLE_PKI

check() {
	python3 -B tests/system/zookeeper/large_packets.py "$1" "${MEMBER_ZOOKEEPER[a]}" "$ENSEMBLE_DIR/a.log" "${MEMBER_PID[a]}"
}

check requests
member_stop a
member_start a --connection-memory-bytes 12M
members_listen 60
until_true setup_synod -q --endpoints "$ENDPOINTS" put /ready ''
check small-budget
member_stop a
