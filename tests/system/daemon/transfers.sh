#!/usr/bin/env bash
# Large transfers through a slow link all finish, and cost no lock.  `make bench-transfers` has more combinations.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/transfers.sh
. tests/support/transfers.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"
# Linux's default.  After heavy loss, BBR sometimes holds a connection below the rate that a value of 1 MB needs.
ip route change "${CLIENTS_ROUTE[@]}" congctl cubic
MEMBER_OPTIONS=(--connection-memory-bytes 16M)
transfers_start

# Each of these takes longer than a client waits for a response.
transfers_run "$LATEST_RELEASE" {first,later}-state:1:20:20 values:24:1:20
transfers_run current state:8:6:100 http-{state,listing}:8:6:200 \
	zookeeper-{listing:4:2:50,values:24:1:20,pipeline:8:3:20} unlocked-values:1:1:1
