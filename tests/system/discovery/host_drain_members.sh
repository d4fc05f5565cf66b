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

# change command|route drain|undrain HOST: prints the selected nodes.
change() {
	case $1:$2 in
	command:*) synod host "$2" "$3" --json 2>/dev/null | jq -r 'map(.host) | sort | join(" ")' ;;
	route:drain) drain a "$3" | head -n 1 | jq -r '.hosts | sort | join(" ")' ;;
	route:undrain) drain a "$3" -X DELETE | head -n 1 | jq -r '.hosts | sort | join(" ")' ;;
	esac
}

# catalog NODE ADDRESS SERVICE ID SERVICE_ADDRESS
catalog() {
	member_curl a admin /v1/catalog/register -f -X PUT -d "$(jq -n --args '$ARGS.positional as [$node, $at, $service, $id, $address] |
		{Node: $node, Address: $at, Service: {Service: $service, ID: $id, Address: $address, Port: 80}}' "$@")"
}

listed() {
	[ "$(synod -q resolve "$1" --json | jq -r 'map(.address) | sort | join(" ")')" = "$2" ]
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
until_true eval "synod host list | grep -E '^c .* unknown'"
synod host list | grep -E '^10.0.0.3 .* draining +2'
restart a
restart b
add web late 10.5.0.3
synod stat --json /services/web/late | jq -e '.stat | .created == .modified'
returns web other
[ "$(versions)" = "$(for version in $before; do echo $((version + 1)); done)" ] # the check names the new node
[ "$(change route drain c)" = "$(change command drain c)" ]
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

echo "Both interfaces drain the nodes that have an address, and each ends the other's drain."
catalog db1 10.0.0.21 sql main 10.0.0.21
catalog db2 10.0.0.21 sql main 10.0.1.21
catalog db3 10.0.0.22 sql 'spare/the third' 10.0.0.22
for pair in 'command route' 'route command'; do
	[ "$(change "${pair% *}" drain 10.0.0.21)" = '10.0.0.21 db1 db2' ]
	listed sql 10.0.0.22
	[ "$(change "${pair#* }" undrain ::ffff:10.0.0.21)" = '10.0.0.21 db1 db2' ]
	listed sql '10.0.0.21 10.0.0.22 10.0.1.21'
	[ "$(change "${pair% *}" drain db2)" = db2 ]
	listed sql '10.0.0.21 10.0.0.22'
	[ "$(change "${pair#* }" undrain db2)" = db2 ]
done

echo "Both accept an ID of Consul's API, unless several instances have it."
spare=sql/spare%2Fthe%20third
member_curl a admin /v1/drains/$spare -f -X PUT
listed sql '10.0.0.21 10.0.1.21'
synod -q service undrain sql 'spare/the third'
synod -q service drain sql 'spare/the third'
member_curl a admin /v1/drains/$spare -f -X DELETE
member_curl a admin /v1/services/sql/main -X DELETE | grep '2 instances have this Consul ID'
refuses 2 '2 instances have this Consul ID' service remove sql main
listed sql '10.0.0.21 10.0.0.22 10.0.1.21'
member_curl a admin /v1/services/$spare -f -X DELETE
synod -q host remove db2
add sql main 10.0.0.23
member_curl a admin /v1/services/sql/main -f -X DELETE
listed sql 10.0.0.21
member_curl a admin /v1/services/sql/main -f -X DELETE
member_curl a admin /v1/services/sql/main -X DELETE -o /dev/null -w '%{http_code}' | grep -x 404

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
