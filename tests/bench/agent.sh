#!/usr/bin/env bash
# The latency that synod-agent, HAProxy and Consul's agent add, and the agents' memory with 100 checks.
set -eu
ENSEMBLE_SECURE=no ENSEMBLE_GATEWAYS=yes # the load generator has no TLS for its direct requests
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin:$PWD/build/ci/consul/bin:$PWD/build/programs/consul/bin
need_tool haproxy
need_tool consul "consul, from conda-forge"
need_tool ip iproute2
need_namespaces --net
ip link set lo up

ensemble_start a
for program in doors check_target; do
	"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -o "$ENSEMBLE_DIR/$program" "tests/bench/$program.c"
done
consul version | head -n 1
haproxy -v | head -n 1
no_proxy='*' python3 -B tests/bench/agent_latency.py "$ENSEMBLE_DIR" "${MEMBER_HTTP[a]##*:}" || {
	tail -n 12 "$ENSEMBLE_DIR"/*.log
	exit 1
}
