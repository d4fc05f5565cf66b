#!/usr/bin/env bash
# What all routes of the Consul API have in common: parameters, errors, redirects and the Host header; and the
# routes with which a member describes itself.
# test: suite=gate-asan
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--datacenter north --tls-passwords on)
ensemble_start a b
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user team read,write,create,delete /team
echo 'correct horse' | synod -q user add team
TOKEN=$(synod user token team)
export TOKEN

drive tests/system/consul/consul_requests.py with_quorum
member_kill b
drive tests/system/consul/consul_requests.py without_quorum
member_stop a
