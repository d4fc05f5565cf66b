#!/usr/bin/env bash
# Clients that read stay connected if sockets accept less than their free space, as with tcp_notsent_lowat.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ip iproute2
need_namespaces --net
ip link set lo up
echo 4096 1048576 1048576 >/proc/sys/net/ipv4/tcp_wmem
echo 16384 >/proc/sys/net/ipv4/tcp_notsent_lowat
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--connection-memory-bytes 4M)
ensemble_start a
export ENSEMBLE_PKI

python3 tests/system/daemon/memory.py "${MEMBER_PID[a]}" 120 "$ENDPOINTS" "${MEMBER_ZOOKEEPER[a]}" \
	"${MEMBER_HTTP[a]}" "${MEMBER_DNS[a]}" "${ENSEMBLE_PEERS#a=}" http-reading
grep -q 'applying backpressure' "$ENSEMBLE_DIR/a.log"
