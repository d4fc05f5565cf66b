#!/usr/bin/env bash
# Filtered catalog queries whose rows together exceed the memory budget do not wait for each other.
# test: suite=nightly run=alone
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes MEMBER_OPTIONS=(--connection-memory-bytes 4M)
ensemble_start a
export ENSEMBLE_PKI
python3 tests/system/daemon/memory.py "${MEMBER_PID[a]}" 200 "$ENDPOINTS" "${MEMBER_ZOOKEEPER[a]}" \
	"${MEMBER_HTTP[a]}" "${MEMBER_DNS[a]}" "${ENSEMBLE_PEERS#a=}" filters
member_stop a
