#!/usr/bin/env bash
# Dozens of clients fill the members' link.  All finish and keep their locks, including those that connect meanwhile.
# test: suite=nightly run=alone
set -eu
# shellcheck source=tests/support/transfers.sh
. tests/support/transfers.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"
transfers_start
transfers_run "$LATEST_RELEASE" late-values:36:14:100

# While kazoo receives a response every second, it sends nothing for longer than its session timeout.
transfers_run current zookeeper-pipeline:80:1:50 http-state:100:1:20
