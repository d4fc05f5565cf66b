#!/usr/bin/env bash
# A drain takes a host's native and Consul instances out of every kind of lookup, including those that register later.
# Host N has the address 127.0.0.N.  host_drain.sh adds failover, quotas, permissions and Curator.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

# agent HOST PATH [BODY]
agent() {
	member_curl a admin "/v1/agent/$2" -f --interface "127.0.0.$1" -X PUT -d "${3:-}"
}

# register HOST PORT: a native instance at PORT, and one through Consul's API at the next port.
register() {
	synod -q service add web --id "$2" --address "127.0.0.$1" --port "$2" --check ttl:1h --initial-status passing
	agent "$1" service/register "{\"Name\": \"web\", \"ID\": \"consul-$2\", \"Address\": \"127.0.0.$1\", \"Port\": $(($2 + 1))}"
}

lines_are() {
	[ "$(sort -n | xargs)" = "$*" ]
}

# returns PORT...
returns() {
	drill -t -p "${MEMBER_DNS[a]##*:}" web.service.synod SRV @127.0.0.1 | awk '!/^;/ && $4 == "SRV" { print $7 }' | lines_are "$@" &&
		synod -q resolve web --json | jq '.[].port' | lines_are "$@" &&
		member_curl a admin /v1/services/web -f | jq '.instances[].port' | lines_are "$@" &&
		member_curl a admin '/v1/health/service/web?passing' -f | jq '.[].Service.Port' | lines_are "$@"
}

register 2 20
register 3 30
until_true returns 20 21 30 31

synod -q host drain 127.0.0.2
until_true returns 30 31
register 2 22
register 3 32
until_true returns 30 31 32 33

echo "Consul's node maintenance is the same drain."
agent 2 'maintenance?enable=false'
agent 3 'maintenance?enable=true'
until_true returns 20 21 22 23
synod -q host undrain 127.0.0.3
until_true returns 20 21 22 23 30 31 32 33
