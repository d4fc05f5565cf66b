#!/usr/bin/env bash
# Prometheus's consul_exporter scrapes through an agent while another host crashes.  It fails if a check is listed twice.
# test: suite=nightly needs=consul-exporter
set -eu
# shellcheck source=tests/system/agent/liveness/run.sh
. tests/system/agent/liveness/run.sh
CONSUL_EXPORTER=$B/../programs/go/consul_exporter run_phase exporter
