#!/usr/bin/env bash
# The memory budget on every port, with a small budget.  `make bench-memory` measures it at full size.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--connection-memory-bytes 4M)
ensemble_start a
export ENSEMBLE_PKI

load() {
	python3 tests/system/daemon/memory.py "${MEMBER_PID[a]}" "$1" "$ENDPOINTS" "${MEMBER_ZOOKEEPER[a]}" \
		"${MEMBER_HTTP[a]}" "${MEMBER_DNS[a]}" "${ENSEMBLE_PEERS#a=}" "${@:2}"
}

load 100 shared-user
load 48 idle-requests stalled-alone slow-transfers
load 350 stalled-queue
load 24 {native,zookeeper,http}-partial
load 40 {native,zookeeper,http,events,state,resolve,catalog}-reading http-uploading native-{unread,watch} zookeeper-unread \
	http-{unread,events} probes
load 120 large-hello held-answers dns-unread tls-handshake
load 40 tree-reading+subtree-reading+kv-reading
grep -q 'applying backpressure' "$ENSEMBLE_DIR/a.log"
grep -q 'closed stalled connections.* largest=127.0.0.1:' "$ENSEMBLE_DIR/a.log"
kill "${MEMBER_PID[a]}"
wait "${MEMBER_PID[a]}"
