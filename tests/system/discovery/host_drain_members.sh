#!/usr/bin/env bash
# A drain covers the host of a stopped member and outlasts its removal.  It also explains what it cannot do.
# Member N has the address 10.5.0.N for its peers, and 10.0.0.N for clients.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool ip iproute2
need_namespaces --net
ip link set lo up
for n in 1 2 3; do
	ip address add "10.0.0.$n/32" dev lo
	ip address add "10.5.0.$n/32" dev lo
done

# shellcheck disable=SC2317 # ensemble_start calls it
ensemble_ports() {
	MEMBER_CLIENTS=([a]=10.0.0.1:7001 [b]=10.0.0.2:7002 [c]=10.0.0.3:7003)
	MEMBER_HTTP=([a]=10.0.0.1:8001 [b]=10.0.0.2:8002 [c]=10.0.0.3:8003)
	ENSEMBLE_PEERS=a=10.5.0.1:7101,b=10.5.0.2:7102,c=10.5.0.3:7103
	ENDPOINTS=10.0.0.1:7001,10.0.0.2:7002,10.0.0.3:7003
}

# drain MEMBER HOST [CURL OPTION...]: prints the response, and then its status.
drain() {
	member_curl "$1" admin "/v1/host-drains/$2" -X PUT -w '\n%{http_code}\n' "${@:3}"
}

add() {
	synod -q service add "$1" --id "$2" --address "$3" --port 80 "${@:4}"
}

returns() {
	[ "$(synod -q resolve "$1" --json | jq -r 'map(.id) | sort | join(" ")')" = "$2" ]
}

versions() {
	synod stat --json /services/web/clients | jq .stat.version
	synod stat --json /services/web/peers | jq .stat.version
}

restart() {
	member_stop "$1"
	member_start "$1"
	until_true member_curl "$1" admin /readyz -f
	until_true synod -q put /ready yes
}

ensemble_start a b c
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=10.0.0.1:7001,10.0.0.2:7002
add web clients 10.0.0.3
add web peers 10.5.0.3
add web other 10.0.0.7

echo "Members that have never heard c know its client address."
member_stop c
restart a
restart b
for member in a b; do
	drain $member 10.0.0.3 | grep '"host": *"c"'
	returns web other
	synod host undrain c | grep -x 'undrained c: 2 instances'
	returns web 'clients other peers'
done
synod host drain c | grep -x 'draining c: 2 instances'
before=$(versions)

echo "No instance returns while the drain moves to the address of the removed member."
synod -q --timeout 60 member remove c
until_true eval "synod host list | grep -E '^c .* passing'"
synod host list | grep -E '^10.0.0.3 .* draining +2'
restart a
restart b
add web late 10.5.0.3
synod stat --json /services/web/late | jq -e '.stat | .created == .modified'
returns web other
[ "$(versions)" = "$(for version in $before; do echo $((version + 1)); done)" ] # the check names the new node
synod host undrain c | grep -x 'undrained 10.0.0.3: 3 instances'
returns web 'clients late other peers'
until_true eval '! synod ls /services/@nodes | grep -F @10.5.0.3'
exits 3 synod get /services/@nodes/@10.5.0.3

echo "Both interfaces refuse the same addresses."
for address in 10.0.7 012.0.0.7 167772167 0xa.0.0.7 '10.0.0.7%20x' 'fe80::7%25lo'; do
	drain a "$address" | grep -x 404
	refuses 3 'no such host' host drain "$(printf %b "${address//%/\\x}")"
done
returns web 'clients late other peers'

echo "The index finds a registration of another node by its host name, and one that is not listed."
for id in 2 1; do
	member_curl a admin /v1/catalog/register -f -X PUT \
		-d '{"Node": "n", "Address": "10.0.0.8", "Service": {"Service": "named-'$id'", "Address": "DB.example", "Port": 80}}'
done
drain a db.example | head -n 1 | jq -e '.empty_services == ["named-1", "named-2"]'
synod -q put -p /services/unlisted/1 '{"address": "0.0.0.0", "port": 80, "consul": {"node": "db.example", "format": 2}}' 2>/dev/null
synod get /services/unlisted/1 | jq -e '.state == "critical"'
synod -q host undrain db.example
synod get /services/unlisted/1 | jq -e '.state == "passing"'

echo "A reason that is cut is reported."
reason=$(printf '%05000d' 0)
drain a 10.0.0.7 -d "{\"reason\": \"$reason\"}" | head -n 1 | jq -e .reason_truncated
drain a 10.0.0.7 -d "{\"reason\": \"${reason:0:4096}\"}" | head -n 1 | jq -e 'has("reason_truncated") | not'
synod host drain 10.0.0.7 --reason "$reason" 2>&1 | grep 'first 4 KiB'
synod service drain web late --reason "$reason" 2>&1 | grep 'first 4 KiB'
synod -q host undrain 10.0.0.7

echo "A record without room for the check is named, and the other instances are drained."
synod -q put -p /services/large/1 "{\"address\": \"10.0.0.7\", \"port\": 80, \"x\": \"$(printf '%065400d' 0)\"}"
drain a 10.0.0.7 >"$out/response"
has "$out/response" 'large/1 has no room'
has "$out/response" '^413$'
returns web 'clients peers'
refuses 1 'large/1 has no room' host drain 10.0.0.7
