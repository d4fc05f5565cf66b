#!/usr/bin/env bash
# The peak resident memory of a member with default settings and 10,000 connections of each kind.  Fails at 512 MiB,
# or at 1 GiB with TLS, which is what the manual tells operators to allow.
#
# BENCH_KINDS: see tests/system/daemon/memory.py.  BENCH_TLS: "no", "yes" or both.  BENCH_FILL=no leaves out the writes
# that first fill the caches, the write buffer and the held history.
set -eu
if [ "${1:-}" != --inside ]; then
	stalled=(native-{unread,partial,watch} zookeeper-{unread,partial} dns-unread peer-partial
		http-{unread,catalog,partial,events,resolve,blocking,waiting} tls-{handshake,partial})
	mix=$(IFS=+ && echo "${stalled[*]}")
	status=0
	for tls in ${BENCH_TLS:-no yes}; do
		echo "TLS: $tls"
		for kind in ${BENCH_KINDS:-idle ${stalled[*]} native-reading zookeeper-reading http-reading probes $mix}; do
			ENSEMBLE_SECURE=$tls unshare -rn bash "$0" --inside "$kind" || status=1
		done
	done
	exit "$status"
fi
ip link set lo up
echo 4096 32768 1048576 >/proc/sys/net/ipv4/tcp_rmem # or the sockets would take gigabytes of the kernel's memory
echo 16384 >/proc/sys/net/core/somaxconn
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # the clients send no pings
ensemble_start a
export ENSEMBLE_PKI SYNOD_ENDPOINTS=$ENDPOINTS
if [ "${BENCH_FILL:-yes}" = yes ]; then
	write=("$SYNOD_BIN/synod" bench write -q --warmup 0 --connections 1)
	"${write[@]}" --nodes 120000 --size 700 --outstanding 512 --seconds "${BENCH_SECONDS:-8}" >/dev/null
	"${write[@]}" --prefix /large-values --nodes 100 --size 32000 --seconds 3 >/dev/null
fi
bound_mib=512
[ "$ENSEMBLE_SECURE" = no ] || bound_mib=1024
python3 tests/system/daemon/memory.py --resident "$bound_mib" "${MEMBER_PID[a]}" "${BENCH_CONNECTIONS:-9990}" "$ENDPOINTS" \
	"${MEMBER_ZOOKEEPER[a]}" "${MEMBER_HTTP[a]}" "${MEMBER_DNS[a]}" "${ENSEMBLE_PEERS#a=}" "$2"
