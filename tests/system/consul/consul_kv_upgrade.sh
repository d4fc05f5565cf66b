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
ensemble_upgrade
drive tests/system/consul/consul_kv.py upgraded
