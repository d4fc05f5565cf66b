#!/usr/bin/env bash
# The shipped HAProxy configuration, installed as the manual says, and the sessions of hosts that fail.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin:$PWD/build/ci/consul/bin
need_tool haproxy
need_tool consul "consul, from conda-forge"
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh

ensemble_prepare
ENSEMBLE_PKI=$ENSEMBLE_DIR/pki
export no_proxy='*' SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/credentials
setup_synod init "$ENSEMBLE_PKI" --member a=10.77.0.21,b=10.77.0.22,c=10.77.0.23 >/dev/null
drive tests/system/consul/consul_proxy.py proxy || {
	tail -n 12 "$ENSEMBLE_DIR"/*.log
	exit 1
}
