#!/usr/bin/env bash
# Over ZooKeeper's protocol, writes and sync-then-read are linearizable, pipelines are FIFO, and watches are ordered and
# never lost, while members are killed and restarted.  SEED selects the clients' requests; their interleaving differs
# from run to run.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/concurrent_clients.sh
. tests/support/concurrent_clients.sh

ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 600000) # the clients send no pings
ensemble_start a b c
ensemble_user app read,write,create,delete,watch /concurrent

run_concurrent_clients tests/system/zookeeper/zookeeper_concurrent.py app \
	"a=${MEMBER_ZOOKEEPER[a]}" "b=${MEMBER_ZOOKEEPER[b]}" "c=${MEMBER_ZOOKEEPER[c]}"
