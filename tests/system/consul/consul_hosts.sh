#!/usr/bin/env bash
# Consul registrations follow their hosts through an upgrade from 0.3.0, and the loss and removal of a member.
# Each member has a host of its own, which its peers know by name.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool ip iproute2
released_build 0.3.0 || skip "the history does not contain 0.3.0"
need_namespaces --net --mount
ip link set lo up
ip address add 10.8.0.1/24 dev lo
ip address add fd00::11/128 dev lo nodad || skip "IPv6 is not available"
hosts=$(mktemp)
printf '%s\n' '127.0.0.1 localhost' '10.8.0.1 a.test' '10.8.0.2 b.test' '10.8.0.3 c.test' >"$hosts"
mount --bind "$hosts" /etc/hosts
rm "$hosts"

# shellcheck disable=SC2317 # ensemble_start calls it
ensemble_ports() {
	MEMBER_CLIENTS=([a]=127.0.0.1:7001 [b]=127.0.0.1:7002 [c]=127.0.0.1:7003)
	MEMBER_HTTP=([a]='[::]:8001' [b]='[::]:8002' [c]='[::]:8003')
	ENSEMBLE_PEERS=a=a.test:7101,b=b.test:7102,c=c.test:7103
	ENDPOINTS=127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
}

SYNOD_BIN=${RELEASED_BIN[0.3.0]}
ensemble_start a b c
ensemble_user ann all /services/checked all /services/@nodes/b
drive tests/system/consul/consul_hosts.py before_upgrade
for name in a b c; do
	member_stop "$name"
done
SYNOD_BIN=$ENSEMBLE_BIN
for name in a b c; do
	member_start "$name"
done
ensemble_serves a b c
drive tests/system/consul/consul_hosts.py after_upgrade
member_kill c
drive tests/system/consul/consul_hosts.py without_c
setup_synod -q -e "$ENDPOINTS" --timeout 60 member remove c
drive tests/system/consul/consul_hosts.py after_removal
