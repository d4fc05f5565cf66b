#!/usr/bin/env bash
# Synod responds as a real Consul does, except for the rows of docs/compatibility/consul-differences.md.
#
#     DIFFERENTIAL="--area kv,txn --seed 100 --sequences 50"   options of tests/system/consul/differential/main.py
#     DIFFERENTIAL_SETUPS="open secured"                       what Consul is compared with; see the functions below
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
PATH=$PATH:$PWD/build/ci/consul/bin
need_tool consul "consul, from conda-forge"
version=$(consul version | sed -n '1s/^Consul v//p')
[ "$version" = 1.7.3 ] || { fail_in_ci "Consul is $version, not 1.7.3"; skip "the rules describe Consul 1.7.3, not $version"; }

read -ra options <<<"${DIFFERENTIAL:-}"
ENSEMBLE_GATEWAYS=yes
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
agents=()
trap 'agents_stop; rm -rf "$work"' EXIT

agents_stop() {
	kill_own KILL "${agents[@]}"
	wait 2>/dev/null
	grep -hs -m 1 -A 12 ^panic "$work"/*.log || true
}

# Prints which part of Consul has created the node, once both its leader and its agent have registered it.
node_creator() {
	local entry
	entry=$(curl -s "$AGENT/v1/catalog/node/a") && [[ $entry == *lan_ipv4* ]] || return
	echo "$entry" | python3 -c '
import json, sys
entry = json.load(sys.stdin)
node, service = entry["Node"], entry["Services"]["consul"]
if "lan_ipv4" in node["TaggedAddresses"]:
    print("leader" if node["CreateIndex"] == service["CreateIndex"] else "agent")' 2>/dev/null | grep .
}

# Starts an agent with the name of Synod's first member, and sets AGENT to its URL.
agent_start() {
	local port log=$work/consul-${#agents[@]}.log
	port=$(free_port)
	AGENT=http://127.0.0.1:$port
	consul agent -dev -node a -bind 127.0.0.1 -log-level warn -http-port "$port" -dns-port -1 -grpc-port -1 \
		-server-port "$(free_port)" -serf-lan-port "$(free_port)" -serf-wan-port -1 \
		-hcl 'disable_update_check = true disable_coordinates = true connect { enabled = false }' \
		-hcl 'check_update_interval = "0s" limits { http_max_conns_per_client = 10000 }' >"$log" 2>&1 &
	agents+=($!)
	for _ in {1..600}; do
		! node_creator >/dev/null || return 0
		sleep 0.1
	done
	cat "$log"
	return 1
}

# Consul's leader and agent register the node concurrently, and the order decides how its indexes compare.
# The leader is nearly always first; any other start is discarded.
consul_start() {
	for _ in {1..10}; do
		agent_start
		[ "$(node_creator)" != leader ] || return 0
		echo "Consul's agent has registered the node before its leader; starting another"
		kill_own TERM "${agents[-1]}"
	done
	return 1
}

compare() {
	PYTHONDONTWRITEBYTECODE=1 python3 tests/system/consul/differential/main.py --consul "$reference" "$@" "${options[@]}"
}

# One member without TLS and access control, as a developer runs it.
setup_open() {
	ENSEMBLE_SECURE=no
	ensemble_start a
	[ ${#options[@]} != 0 ] || options=(--examples)
	compare --synod "http://${MEMBER_HTTP[a]}"
	member_stop a
}

# Three members with TLS and access control; the requests are spread over them.
setup_secured() {
	MEMBER_OPTIONS=(--tls-passwords on)
	ensemble_start a b c
	token=$("$SYNOD_BIN/synod" -e "$ENDPOINTS" user token ann differential)
	ensemble_user ann read,write,create,delete,lock,watch /
	SYNOD_TOKEN=$token compare --synod "https://${MEMBER_HTTP[a]},https://${MEMBER_HTTP[b]},https://${MEMBER_HTTP[c]}" \
		--authority "$ENSEMBLE_PKI/admin/members.crt" --seed 1001 --sequences 5
	for name in a b c; do
		member_stop "$name"
	done
}

# A control: a second Consul needs no rule.  It runs first, because some indexes depend on earlier requests.
# Each Consul's anti-entropy sync updates the tags of checks at a random time, so a difference counts only if it repeats.
setup_consul() {
	trap agents_stop EXIT
	consul_start
	compare --synod "$AGENT" --no-rules --repeatable --sequences 3
}

# A control: release 0.2.0 differs in every area.
setup_released() {
	released_build 0.2.0 || { skip_part "the history does not contain release 0.2.0"; return; }
	SYNOD_BIN=$RELEASED_0_2 ENSEMBLE_SECURE=no
	ensemble_start a
	for area in kv txn session agent catalog; do
		compare --synod "http://${MEMBER_HTTP[a]}" --area "$area" --sequences 1 --shrink 0 --repeatable \
			>"$work/released" || true
		grep '^[1-9][0-9]* kinds of difference' "$work/released" || { cat "$work/released"; return 1; }
	done
}

consul_start
reference=$AGENT
controls="consul released"
! is_sanitized || controls= # they do not run this build
for setup in ${DIFFERENTIAL_SETUPS:-$controls open secured}; do
	echo "[$SECONDS s] $setup"
	("setup_$setup")
done
echo "[$SECONDS s] done"
