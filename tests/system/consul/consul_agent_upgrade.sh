#!/usr/bin/env bash
# Consul registrations of release 0.2.0 work during a rolling upgrade, and are then migrated.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user team read,write,create,delete /services/team read,write,create,delete /consul/agents

run() {
	python3 tests/system/consul/consul_agent.py "$1" "$SYNOD_BIN/synod" "$ENSEMBLE_PKI" \
		"${MEMBER_HTTP[a]}" "${MEMBER_HTTP[b]}" "${MEMBER_HTTP[c]}"
}

upgrade() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
}

run before_upgrade
upgrade a
run during_upgrade
"$SYNOD_BIN/synod" -q access revoke team /consul/agents
upgrade b
upgrade c
run after_upgrade
