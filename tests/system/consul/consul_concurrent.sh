#!/usr/bin/env bash
# Keys, locks, blocking queries and transactions of Consul's API are linearizable on all members, while members are
# killed and restarted.  SEED selects the clients' requests; their interleaving differs from run to run.
# test: suite=nightly
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/concurrent_clients.sh
. tests/support/concurrent_clients.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
ensemble_user app read,write,create,delete,lock,watch /concurrent

run_concurrent_clients tests/system/consul/consul_concurrent.py app \
	"a=${MEMBER_HTTP[a]}" "b=${MEMBER_HTTP[b]}" "c=${MEMBER_HTTP[c]}"
