#!/usr/bin/env bash
# Keys, flags and locks of 0.2.0 keep working after an upgrade, with the grants that it needed.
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
use=read,write,create,delete,watch
ensemble_user team $use /team $use /consul/keys $use /consul/sessions
ensemble_agrees 60

drive tests/system/consul/consul_kv.py old

echo "Alone, the member stays at the old level, where it serves not even stale reads."
for name in a b c; do
	member_stop "$name"
done
SYNOD_BIN=$ENSEMBLE_BIN
member_start a
members_listen 60
drive tests/system/consul/consul_kv.py alone
member_start b
member_start c
ensemble_serves a b c
drive tests/system/consul/consul_kv.py upgraded
