#!/usr/bin/env bash
# Clients in an outage, and the manual's examples in a partition.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
need_tool nft nftables
need_module gevent python3-gevent

# The partition is a firewall rule, so it needs a network namespace of its own.
if [ "${1:-}" != isolated ]; then
	isolated=(unshare --net)
	"${isolated[@]}" true 2>/dev/null || isolated+=(--map-root-user)
	"${isolated[@]}" nft add table ip probe 2>/dev/null || skip "cannot use nftables in a network namespace"
	exec "${isolated[@]}" bash "$0" isolated
fi
ip link set lo up
EXAMPLE_CFLAGS=${SANITIZER_FLAGS[*]} run_pytest tests/python/test_outages.py tests/python/test_manual.py
