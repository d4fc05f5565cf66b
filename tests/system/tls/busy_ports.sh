#!/usr/bin/env bash
# Connected clients keep a member's port with TLS busy.  New clients are still admitted, and no client is shut out.
# test: suite=nightly run=alone subject=http,daemon omit=asan
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ip iproute2
need_namespaces --net
ip link set lo up
# shellcheck source=tests/support/cpu_quota.sh
. tests/support/cpu_quota.sh

limited_ensemble_start a
failure_context() { tail -n 15 "$ENSEMBLE_DIR/a.log"; }
QUOTA_FILE=$(quota_file a) drive tests/system/tls/busy_ports.py
