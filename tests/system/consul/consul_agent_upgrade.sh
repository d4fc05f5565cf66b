#!/usr/bin/env bash
# Consul registrations of release 0.2.0 are migrated, and work before that while a full disk prevents it.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]}
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user team read,write,create,delete /services/team read,write,create,delete /consul/agents

drive tests/system/consul/consul_agent.py before_upgrade
MEMBER_OPTIONS=(--space-reserve-bytes 1024G)
for name in a b c; do
	member_stop "$name"
done
SYNOD_BIN=$ENSEMBLE_BIN
for name in a b c; do
	member_start "$name"
done
ensemble_serves a b c
setup_synod -q access revoke team /consul/agents
drive tests/system/consul/consul_agent.py full_disk
MEMBER_OPTIONS=()
ensemble_upgrade
drive tests/system/consul/consul_agent.py after_upgrade
