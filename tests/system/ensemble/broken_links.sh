#!/usr/bin/env bash
# Links between members that fail in part are reported: by `synod status`, `synod doctor` and the readiness probe.
# test: suite=nightly omit=asan needs=firewall
set -eu
# shellcheck source=tests/support/partial_network.sh
. tests/support/partial_network.sh

drive_network reports
