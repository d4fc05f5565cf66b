#!/usr/bin/env bash
# A UDP response follows the routing table, also if the query arrived on another link.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ip iproute2
need_tool drill ldnsutils
need_namespaces --net
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'jobs -pr | xargs -r kill -KILL; wait; rm -rf "$work"' EXIT

# The client has a network namespace of its own, with two links to the member.
unshare -n sleep 600 &
client=$!
is_apart() { [ "$(readlink "/proc/$client/ns/net")" != "$(readlink /proc/self/ns/net)" ]; }
at_client() { nsenter -t "$client" -n "$@"; }
until_true is_apart
[ -w /proc/sys/net/ipv4/conf/all/rp_filter ] || skip "/proc/sys is read-only"
ip link set lo up
for link in 1 2; do
	ip link add "m$link" type veth peer name "c$link" netns "$client" || skip "cannot create veth links"
	ip address add "10.$link.0.1/24" dev "m$link"
	at_client ip address add "10.$link.0.2/24" dev "c$link"
	ip link set "m$link" up
	at_client ip link set "c$link" up
	# Accept asymmetric routes, and answer ARP only for the link's own address.
	for name in all "m$link"; do echo 0 >"/proc/sys/net/ipv4/conf/$name/rp_filter"; done
	at_client sh -c "cd /proc/sys/net/ipv4/conf; echo 0 >all/rp_filter; echo 0 >c$link/rp_filter; echo 1 >all/arp_ignore"
done
# Queries leave on link 1 from an address that the member reaches through link 2.
at_client ip address add 10.9.0.1/32 dev c2
at_client ip route replace 10.1.0.0/24 dev c1 src 10.9.0.1
at_client ip neighbour add 10.1.0.1 dev c1 lladdr "$(ip -o link show m1 | grep -o 'ether [^ ]*' | cut -d' ' -f2)"
ip route add 10.9.0.1/32 via 10.2.0.2

"$SYNOD_BIN/synodd" --data "$work/data" --tls off --http off --dns 0.0.0.0:8600 2>"$work/log" &
until_true has "$work/log" "DNS on"
at_client drill -p 8600 0a000001.addr.synod @10.1.0.1 | grep -q 'A.10.0.0.1$'
