#!/usr/bin/env bash
# A dead instance stays out of lookups when its address and port are registered again after all members have restarted, and
# a live one that shares its port stays in them.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool ip iproute2
need_namespaces --net --mount-proc --pid --fork --kill-child

ENSEMBLE_GATEWAYS=yes
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ip link set lo up
ip address add 10.215.0.1/32 dev lo
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
drive tests/system/discovery/reused_addresses.py before
for name in a b c; do
	member_stop "$name"
	member_start "$name"
	ensemble_agrees 60
done
drive tests/system/discovery/reused_addresses.py after
for name in a b c; do
	member_stop "$name"
done
