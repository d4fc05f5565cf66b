#!/usr/bin/env bash
# Runs one module of this folder, with what its `test:` line needs: run.sh tests/python/test_NAME.py
# PYTEST_ADDOPTS="-k NAME" selects tests.
set -eu
export TEST_MODULE=${1:-${TEST_MODULE:?usage: $0 MODULE}} # the restart in namespaces drops the arguments
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh

needs() {
	grep -qE "^# test:.* needs=([^ ]*,)?$1(,| |\$)" "$TEST_MODULE"
}

# Neither firewall rules nor servers that listen on all addresses belong in the machine's network.
if needs firewall || needs python-servers; then
	need_namespaces --net
	ip link set lo up
fi
if needs firewall; then
	need_tool nft nftables
	nft add table ip probe 2>/dev/null || skip "cannot use nftables in a network namespace"
fi
programs=$(realpath -m "$SYNOD_BIN/../python/bin")
[ -e "$programs/../installed" ] || skip_without "the tests' virtual environment" "make build/python/installed creates it"
! needs python-servers || PATH=$(realpath "$SYNOD_BIN"):$programs:$PATH

EXAMPLE_CFLAGS=${SANITIZER_FLAGS[*]} run_pytest "$programs/python" "$TEST_MODULE"
