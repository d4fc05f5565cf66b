#!/usr/bin/env bash
# Synod responds as a real Consul does, except for the documented differences; see differential/rules.py.
#
#     DIFFERENTIAL="--area kv,txn --seed 100 --sequences 50"   options of tests/system/consul/differential/main.py
#     DIFFERENTIAL_SETUPS="open secured hosts"                 what Consul is compared with; see the functions below
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:$PWD/build/ci/consul/bin
need_tool consul "consul, from conda-forge"
version=$(consul version | sed -n '1s/^Consul v//p')
[ "$version" = 1.7.3 ] || { fail_in_ci "Consul is $version, not 1.7.3"; skip "the rules describe Consul 1.7.3, not $version"; }
need_module dnslib python3-dnslib
# shellcheck source=tests/support/hosts.sh
[ "${DIFFERENTIAL_SETUPS:-}" != hosts ] || . tests/support/hosts.sh

read -ra options <<<"${DIFFERENTIAL:-}"
ENSEMBLE_GATEWAYS=yes
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
agents=()
trap 'agents_stop; rm -rf "$work"' EXIT

# Without gossip probes, a slow machine cannot make an agent fail its serfHealth.
cat >"$work/common.hcl" <<-END
	disable_update_check = true
	disable_coordinates = true
	check_update_interval = "0s"
	connect { enabled = false }
	limits { http_max_conns_per_client = 10000 }
	gossip_lan { probe_interval = "24h" gossip_interval = "1s" }
END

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

# Starts an agent with the name of Synod's first member, and sets AGENT to its URL, AGENT_DNS and AGENT_SERF to its ports.
agent_start() {
	local port log=$work/consul-${#agents[@]}.log
	port=$(free_port)
	AGENT=http://127.0.0.1:$port AGENT_DNS=$(free_port) AGENT_SERF=$(free_port)
	consul agent -dev -node a -bind "$ENSEMBLE_HOST" -log-level warn -config-file "$work/common.hcl" \
		-http-port "$port" -dns-port "$AGENT_DNS" -grpc-port -1 -server-port "$(free_port)" \
		-serf-lan-port "$AGENT_SERF" -serf-wan-port -1 >"$log" 2>&1 &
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
compare_secured() {
	MEMBER_OPTIONS=(--tls-passwords on --dns-domain consul)
	ensemble_start a b c
	token=$("$SYNOD_BIN/synod" -e "$ENDPOINTS" user token ann differential)
	ensemble_user ann read,write,create,delete,lock,watch /
	SYNOD_TOKEN=$token compare --synod "https://${MEMBER_HTTP[a]},https://${MEMBER_HTTP[b]},https://${MEMBER_HTTP[c]}" \
		--synod-dns "${MEMBER_DNS[a]},${MEMBER_DNS[b]},${MEMBER_DNS[c]}" --authority "$ENSEMBLE_PKI/admin/members.crt" "$@"
	for name in a b c; do
		member_stop "$name"
	done
}

setup_secured() {
	compare_secured --seed 1001 --sequences 5
}

# The same with three client hosts, and with DNS.  Only this setup needs namespaces, so the script restarts for it.
setup_hosts() {
	if [ "${DIFFERENTIAL_SETUPS:-}" != hosts ]; then
		DIFFERENTIAL_SETUPS=hosts bash "$0" | sed 's/^skipped:/skipped part: client hosts:/'
		[[ ${PIPESTATUS[0]} =~ ^(0|77)$ ]]
		return
	fi
	cat "$work/common.hcl" - >"$work/client.hcl" <<-END
		retry_join = ["$ENSEMBLE_HOST:$AGENT_SERF"]
		retry_interval = "1s"
		ports { http = ${AGENT##*:} dns = $AGENT_DNS }
	END
	[ ${#options[@]} != 0 ] || options=(--examples)
	compare_secured --agents "$work/client.hcl" --consul-dns "127.0.0.1:$AGENT_DNS" --sequences 3 --length 70
}

# A control: a second Consul needs no rule.  It runs first, because some indexes depend on earlier requests.
# Each Consul's anti-entropy sync updates the tags of checks at a random time, so a difference counts only if it repeats.
setup_consul() {
	trap agents_stop EXIT
	consul_start
	compare --synod "$AGENT" --no-rules --repeatable --sequences 3
}

# A control: a member with a full disk differs in every area.
setup_full() {
	ENSEMBLE_SECURE=no
	ensemble_start a
	member_stop a
	member_start a --space-reserve-bytes 1024G
	ensemble_serves a
	for area in kv txn session agent catalog; do
		compare --synod "http://${MEMBER_HTTP[a]}" --area "$area" --sequences 1 --shrink 0 --repeatable \
			>"$work/full" || true
		grep '^[1-9][0-9]* kinds of difference' "$work/full" || { cat "$work/full"; return 1; }
	done
}

consul_start
reference=$AGENT
controls="consul full"
! is_sanitized || controls= # they test only the comparison
for setup in ${DIFFERENTIAL_SETUPS:-$controls open secured hosts}; do
	echo "[$SECONDS s] $setup"
	("setup_$setup")
done
echo "[$SECONDS s] done"
