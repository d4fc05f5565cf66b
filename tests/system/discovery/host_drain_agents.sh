#!/usr/bin/env bash
# The agents web1 and web2 publish the address of web1, and so does a native instance.  The drain of web1 covers web2's
# registration under 0.6.0, and releases it after an upgrade.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh

released_build 0.6.0 || skip "the history does not contain 0.6.0"
released_build "$UNIVERSAL_CLIENT" || skip "the history does not contain $UNIVERSAL_CLIENT"
old=${RELEASED_BIN[0.6.0]}/synod
MEMBER_OPTIONS=(--tls-passwords on)
SYNOD_BIN=${RELEASED_BIN[0.6.0]}
ensemble_start a
export ENSEMBLE_DIR ENSEMBLE_PKI SYNOD_ENDPOINTS=$ENDPOINTS
"$old" -q user add agents <<<passphrase
ensemble_user agents all /services
(umask 077 && "$old" user token agents >"$ENSEMBLE_DIR/agents.token")
SYNOD_BIN=${RELEASED_BIN[$UNIVERSAL_CLIENT]} python3 -B tests/system/discovery/host_drain_agents.py "${MEMBER_HTTP[a]}" &
agents=$!
trap 'kill_own TERM "$agents"; wait "$agents" || true; ensemble_cleanup' EXIT

# returns NODES: the nodes of the passing instances.  That of the native one is its address.
returns() {
	[ "$(member_curl a admin '/v1/health/service/dns?passing' -f | jq -r 'map(.Node.Node) | sort | join(" ")')" = "$1" ]
}

# counts HOST N: both interfaces list N instances on the host.
counts() {
	synod host list --json | jq -e ".[] | select(.host == \"$1\").instances == $2"
	member_curl a admin "/v1/hosts/$1" -f | jq -e ".matching == $2"
}

# The state machine and the leader agree if the agent's record, written again, needs no second write.
rewrites_as() {
	local path version
	path=/services/dns/$(member_curl a admin /v1/hosts/web2 -f | jq -r '.records[] | select(.service == "dns").id')
	version=$(synod stat --json "$path" | jq .stat.version)
	synod -q set "$path" "$(synod get "$path" | jq -c '.state = "passing" | .checks |= map(select(.id != "_host"))')" 2>/dev/null
	synod get "$path" | jq -e ".state == \"$1\""
	member_curl a admin /v1/host-drains/web1 -f -X PUT
	synod stat --json "$path" | jq -e ".stat.version == $version + 1"
}

"$old" -q service add dns --id native --address 10.77.0.11 --port 53
all='10.77.0.11 web1 web2'
until_true returns "$all"
until_true "$old" get /services/@nodes/@10.77.0.11
until_true eval "'$old' resolve exporter --json | jq -e 'length == 2'"

"$old" host drain web1 | grep -x 'draining web1: 4 instances'
returns ''

echo "The stored drain follows the present rule."
ensemble_upgrade
until_true returns web2
counts web1 3
rewrites_as passing
synod host undrain web1 | grep -x 'undrained web1: 3 instances'
returns "$all"
synod host drain 10.77.0.11 | grep -x 'draining web1: 3 instances'
returns web2

echo "An address that no agent has covers the registrations of all agents."
synod host drain 10.77.0.50 | grep -x 'draining 10.77.0.50: 2 instances'
exits 3 synod resolve exporter

echo "Deleting the record of the host ends its drain at its addresses too."
synod -q delete /services/@nodes/web1
until_true returns "$all"
