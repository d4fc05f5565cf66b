#!/usr/bin/env bash
# Consul's KV store on three members, as a user whose only grants are on its keys.
# test: suite=check
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

MEMBER_OPTIONS=(--history-changes 100)
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user team read,write,create,delete,watch /team read,write,create,delete,watch /consul/kv/services/web read,watch /services \
	read,write,create,delete,watch /services/web
member_stop a
member_start a --audit "$ENSEMBLE_DIR/a.audit" --audit-writes on
ensemble_agrees 60
until_true member_curl a admin /readyz -f
drive tests/system/consul/consul_kv.py store

# The audit log names each key, and tells a failed write from a successful one.
until_true grep -q '"action":"put","path":"/team/cas","result":"OK"' "$ENSEMBLE_DIR/a.audit"
until_true grep -q '"action":"put","path":"/team/cas","result":"CONFLICT"' "$ENSEMBLE_DIR/a.audit"
