#!/usr/bin/env bash
# /metrics/services and `synod doctor` tell a failed service from one that was shut down in order, as the tests of the
# alerts in etc/prometheus/synod.test.yml assume.
set -eu
ENSEMBLE_GATEWAYS=yes
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

driver=tests/system/discovery/service_metrics.py
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user prometheus
ensemble_user nobody
setup_synod -q role preset prometheus
drive_with_library $driver
member_stop a
member_stop b
drive_with_library $driver no-quorum
member_start a
drive_with_library $driver restarted
member_stop a
member_stop c
MEMBER_OPTIONS=(--space-reserve-bytes 1024G)
member_start a
member_start c
member_curl a admin "/readyz?read" -f --retry 120 --retry-delay 1 --retry-connrefused >/dev/null
drive_with_library $driver full-disk
