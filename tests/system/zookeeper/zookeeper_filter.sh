#!/usr/bin/env bash
# Raw ZooKeeper requests at a member: how native nodes appear, long listings, and bad input.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
export PYTHONDONTWRITEBYTECODE=1

ENSEMBLE_SECURE=no # the bad bytes must reach the filter, and not the TLS handshake
ENSEMBLE_ZOOKEEPER=yes
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

synod create /leased --lease "$(synod lease grant 600)"
synod create /limited
synod quota set /limited --nodes 3
synod lock /lock --session-timeout 600 -- python3 tests/system/zookeeper/namespace.py "${MEMBER_ZOOKEEPER[a]}"

python3 tests/system/zookeeper/bad_input.py "${MEMBER_ZOOKEEPER[a]}" "$ENSEMBLE_DIR/a.log" "${MEMBER_PID[a]}"
