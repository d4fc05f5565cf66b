#!/usr/bin/env bash
# A host's state reaches its native, Consul and Curator instances on every interface, with TLS and access control.
# Host N has the address 127.0.0.N, and the members are on host 1.
# test: suite=nightly
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

ensemble_start a b c
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=$ENDPOINTS ENSEMBLE_PKI
programs=()
trap 'cat "$out/mismatch" 2>/dev/null || true; kill_own KILL "${programs[@]}"; ensemble_cleanup' EXIT
at=a # the member that is asked
driver=(env PYTHONPATH="$PYTHONPATH:$PWD/client/python" SYNOD_LIBRARY="$(realpath "$SYNOD_BIN")/libsynod.so.1"
	"${SYNOD_PYTHON[@]}" -B tests/system/discovery/host_drain.py)

# agent HOST PATH [BODY]
agent() {
	member_curl "$at" admin "/v1/agent/$2" -f --interface "127.0.0.$1" -X PUT -d "${3:-}"
}

get() {
	member_curl "$at" admin "/v1/$1" -f
}

hosts_in() {
	grep -o '127\.0\.0\.[0-9]' | cut -d. -f4 | sort -u | tr -d '\n'
}

# returns HOSTS SERVICE...: every interface returns the instances on exactly these hosts.
returns() {
	local service found
	rm -f "$out/mismatch"
	for service in "${@:2}"; do
		found=$(synod -q resolve "$service" --json 2>/dev/null | jq '.[].address' | hosts_in)
		found+=,$(get "services/$service" | jq '.instances[].address' | hosts_in)
		found+=,$(get "sd/$service" | jq '.[].targets' | hosts_in)
		found+=,$(get "health/service/$service?passing" | jq '.[].Service.Address' | hosts_in)
		found+=,$(get "health/service/$service" |
			jq '.[] | select(all(.Checks[]; .Status == "passing")).Service.Address' | hosts_in)
		found+=,$(drill -p "${MEMBER_DNS[$at]##*:}" "$service.service.synod" @127.0.0.1 | grep -v '^;' | hosts_in)
		[ "$found" = "$1,$1,$1,$1,$1,$1" ] || { echo "$service: $found instead of $1" >"$out/mismatch" && return 1; }
	done
}

# record PATH FILTER
record() {
	synod get "/services/$1" | jq -e "$2" >/dev/null
}

stat_of() {
	synod stat --json "/services/$1" | jq -r ".stat.$2"
}

register() {
	spawn "$1-$2" register "$1" --id "$2" --address "127.0.0.$2" --port 80 --session-timeout 60 "${@:3}"
	programs+=("$pid")
}

for n in 2 3; do
	register native $n
	synod -q service add added --id $n --address 127.0.0.$n --port 80 --check ttl:1h --initial-status passing
	agent $n service/register "{\"Name\": \"consul-web\", \"Address\": \"127.0.0.$n\", \"Port\": 80}"
	"${driver[@]}" curator "$(ensemble_zookeeper)" 127.0.0.$n &
	programs+=($!)
done
all=(native added consul-web curator)
for n in 1 2 3; do
	"${driver[@]}" shared 127.0.0.2 >"$out/shared-$n" &
	programs+=($!)
	until_true has "$out/shared-$n" registered
done
port=$(free_port)
python3 -c 'import http.server, os, sys
class Target(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(429 if os.path.exists(sys.argv[2]) else 200)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Target).serve_forever()' "$port" "$out/warn" &
register slow 2 --check "http://127.0.0.1:$port/" --check-timeout 600
until_true synod resolve slow
touch "$out/warn"
until_true returns 23 "${all[@]}"
until_true record slow/2 '.state == "warning"'
synod host list --json | jq -e 'map([.host, .state, .instances]) == [["127.0.0.2", "passing", 6], ["127.0.0.3", "passing", 4], ["a", "passing", 0]]'

echo "A drain passes a full quota, changes no owner, and has taken effect when the command returns."
owners=$(stat_of native/2 owner),$(stat_of curator/127.0.0.2 owner)
synod -q quota set /services --bytes 1 --nodes 1
synod host drain 127.0.0.2 --reason 'kernel upgrade' >"$out/report" 2>"$out/warning"
grep -x 'draining 127.0.0.2: 6 instances' "$out/report"
grep -x '  native/2' "$out/report"
[ "$(grep 'is now empty' "$out/warning" | grep -Eo 'shared|slow|native|added' | xargs)" = 'shared slow' ]
record native/2 '.state == "critical"'
until_true returns 3 "${all[@]}"
synod -q quota remove /services
[ "$(stat_of native/2 owner),$(stat_of curator/127.0.0.2 owner)" = "$owners" ]
record curator/127.0.0.2 '.enabled == false'
synod host list | grep -E '^127.0.0.2 +127.0.0.2 +draining +6 +kernel upgrade$'
synod service show slow 2>&1 | grep 'HTTP 429'
get health/state/critical | jq -e 'all(.CheckID != "_host") and any(.CheckID == "_node_maintenance" and .Notes == "kernel upgrade")'
get health/service/consul-web | jq -e '[.[].Checks[].CheckID] == ["_node_maintenance"]'
shared_version=$(stat_of shared/127.0.0.2 version)

echo "Reports and registrations do not end it, and it covers new instances."
synod -q service report added 2 passing
agent 2 'service/register?replace-existing-checks' '{"Name": "consul-web", "Address": "127.0.0.2", "Port": 81}'
synod -q service add added --id 2 --address 127.0.0.2 --port 81 --check ttl:1h
returns 3 added consul-web
register late 2
until_true record late/2 '.state == "critical"'
[ "$(stat_of late/2 modified)" = "$(stat_of late/2 created)" ] # within the write that registered it
until_true has "$out/late-2" 'its host is drained'
synod doctor | grep '^note  127.0.0.2: drain: the host is drained: kernel upgrade$'
synod -q set /services/native/2 '{"address": "127.0.0.2", "port": 80}' 2>/dev/null
record native/2 '.state == "critical"'
until_true returns 3 native
[ "$(stat_of shared/127.0.0.2 version)" = "$shared_version" ] # the standbys have not taken turns

echo "A new leader continues, and Consul's API ends the same drain."
leader=$(ensemble_leader)
member_kill "$leader"
[ "$leader" != a ] || at=b
until_true synod -q set /services/native/2 '{"address": "127.0.0.2", "port": 80}' 2>/dev/null
until_true returns 3 "${all[@]}"
agent 2 'maintenance?enable=false'
record native/2 '.state == "passing" and (has("checks") | not)'
record slow/2 '.state == "warning"'
until_true has "$out/late-2" 'the drain of its host has ended'
record shared/127.0.0.2 '.state == "passing" and .sharing.expected'
record curator/127.0.0.2 'has("enabled") | not'
until_true returns 23 "${all[@]}"
member_start "$leader"
agent 3 'maintenance?enable=true'
record native/3 '.state == "critical"'
until_true returns 2 "${all[@]}"
synod host undrain 127.0.0.3 --json | jq -e '.[0].state == "passing"'
until_true returns 23 "${all[@]}"

echo "Node checks apply too, until the node record is deleted."
agent 3 check/register '{"Name": "disk", "TTL": "1h", "Status": "warning"}'
record native/3 '.state == "warning"'
agent 3 check/fail/disk
until_true returns 2 "${all[@]}"
synod -q delete /services/@nodes/127.0.0.3
until_true returns 23 "${all[@]}"

echo "A drain covers a registration that another host has sent."
agent 9 service/register '{"Name": "remote", "ID": "2", "Address": "127.0.0.2", "Port": 80}'
agent 9 service/register '{"Name": "remote", "ID": "3", "Address": "127.0.0.3", "Port": 80}'
synod -q put -p /services/dubbo/127.0.0.2:80 '{"address": "127.0.0.2", "port": 80, "serviceType": "DYNAMIC", "registrationTimeUTC": 1}'
synod host drain 127.0.0.2 --json | jq -e '.[0].affected | any(.service == "remote") and any(.service == "dubbo")'
record dubbo/127.0.0.2:80 '.enabled == false'
until_true returns 3 remote
agent 3 'maintenance?enable=true'
[ "$(get 'health/service/remote?passing')" = '[]' ]
synod -q host undrain 127.0.0.2
agent 3 'maintenance?enable=false'
until_true returns 23 remote
record dubbo/127.0.0.2:80 '.state == "passing"'
synod -q delete -r /services/dubbo
agent 9 service/deregister/2
agent 9 service/deregister/3

echo "A member's host has the name of the first member there."
register native 1
until_true returns 123 native
synod host drain 127.0.0.1 | grep -x 'draining a: 1 instance'
synod -q set /services/native/1 '{"address": "127.0.0.1", "port": 80}' 2>/dev/null
record native/1 '.state == "critical"'
until_true returns 23 native
synod -q host undrain b
until_true returns 123 native

echo "The permission for one node record reaches only the host of that name."
ensemble_user ann read,write,create /services/@nodes/127.0.0.3 read,write,create /services/@nodes/other
as_user ann synod -q put /services/@nodes/other '{"address": "127.0.0.2", "state": "draining", "consul": {"node": "other", "format": 2}}'
as_user ann refuses 1 DENIED host drain 127.0.0.2
as_user ann synod host drain 127.0.0.3 2>"$out/warning"
has "$out/warning" 'may not read all records'
until_true returns 2 added consul-web curator
synod -q delete -r /services/@nodes
until_true returns 23 added consul-web curator

echo "A check that was imported without its node record is removed."
synod -q put -p /services/exported/2 '{"address": "127.0.0.2", "port": 80}'
synod -q host drain 127.0.0.2
synod -q export /services/exported "$out/exported"
synod -q delete -r /services/@nodes
synod -q import "$out/exported" /services/imported
until_true record imported/2 '.state == "passing"'

synod host drain 127.0.0.9 2>&1 | grep 'has no instances'
refuses 3 'no such host' host drain unknown
refuses 2 'HOST is missing' host drain
refuses 2 'does not apply' host undrain 127.0.0.9 --reason x
