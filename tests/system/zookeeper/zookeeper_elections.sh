#!/usr/bin/env bash
# ZooKeeper clients of the surviving members notice no election, and get large responses.
# test: run=alone
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/concurrent_clients.sh
. tests/support/concurrent_clients.sh

ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # the clients send no pings
ensemble_start a b c
ensemble_user app read,write,create,delete,watch /app

run_concurrent_clients tests/system/zookeeper/elections.py app \
	"a=${MEMBER_ZOOKEEPER[a]}" "b=${MEMBER_ZOOKEEPER[b]}" "c=${MEMBER_ZOOKEEPER[c]}"
