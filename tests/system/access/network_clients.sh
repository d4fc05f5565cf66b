#!/usr/bin/env bash
# With tls = on, every port refuses network clients without a certificate until access control is enabled.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool dig bind9-dnsutils
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_prepare
out=$ENSEMBLE_DIR NETWORK=$ENSEMBLE_HOST pki=$ENSEMBLE_DIR/pki
failure_context() { tail -n 5 "$out/said" "$out/a.log"; }
setup_synod init "$pki" --member "a=$NETWORK:7400" --san 127.0.0.1 >/dev/null
echo "authority = $pki/a/members.crt" >"$out/anonymous"
printf '%s\n' "authority = $pki/a/members.crt" "certificate = $pki/a/a.crt" "key = $pki/a/a.key" >"$out/member"

start() {
	: >"$out/a.log"
	member_spawn a "$SYNOD_BIN/synodd" --name a --data "$out/a" --segment-bytes 1M --peers a=127.0.0.1:7401 \
		--clients '[::]:7400' --advertise "$NETWORK:7400" --http '[::]:7480' --dns '[::]:8600' --zookeeper '[::]:2181' \
		--zookeeper-tls optional --zookeeper-user apps \
		--tls on --tls-certificate "$pki/a/a.crt" --tls-key "$pki/a/a.key" --tls-members "$pki/a/members.crt" "$@"
	until_true has "$out/a.log" 'DNS on'
	operator status --wait 60 >/dev/null
}

operator() { synod --credentials "$out/member" -e "$NETWORK:7400" "$@"; }

# These ask the host $1 without a certificate, and leave the response in $out/said.
native() { SYNOD_CREDENTIALS=$out/anonymous synod -e "$1:7400" "${@:2}" >"$out/said" 2>&1; }
http() { curl -sS --fail-with-body --cacert "$pki/a/members.crt" "https://$1:7480$2" "${@:3}" >"$out/said" 2>&1; }
dns() { dig "@$1" -p 8600 web.service.synod "${@:2}" >"$out/said" && has "$out/said" 192.0.2.1; }
zookeeper() {
	python3 -B -c 'import sys, wire; wire.Client(sys.argv[1]).ok(wire.get_data("/public"))' "$1:2181" 2>"$out/said"
}
four_letter() {
	python3 -B -c 'import sys, wire; print(wire.four_letter(*sys.argv[1:]))' "$1:2181" "$2" >"$out/said"
}

serves_all() {
	native "$1" get /public
	http "$1" /v1/tree/public
	http "$1" /v1/kv/public
	until_true dns "$1"
	dns "$1" +tcp
	zookeeper "$1"
	four_letter "$1" srvr
	has "$out/said" 'Mode: '
}

# says PATTERN COMMAND...: it fails.
says() {
	! "${@:2}" && has "$out/said" "$1"
}

refuses_network() {
	says 'synod access enable' native "$NETWORK" put /public changed
	SYNOD_TOKEN=$token says 'synod access enable' native "$NETWORK" get /public
	until_true says 'synod access enable' http "$NETWORK" /v1/tree/public -X PUT -d changed
	says 403 http "$NETWORK" /v1/kv/public -H "X-Consul-Token: $token"
	says 403 http "$NETWORK" /metrics
	says 'synod access enable' http 127.0.0.1 '/readyz?read' -H 'X-Synod-Agent: any'
	says REFUSED dns "$NETWORK"
	says REFUSED dns "$NETWORK" +tcp
	says Closed zookeeper "$NETWORK"
	four_letter "$NETWORK" srvr
	has "$out/said" 'not executed'
	[ "$(operator get /public)" = value ]
}

echo "without tls_clients, only loopback, the member's certificate and probes are served"
start
operator -q put /public value
operator -q put /secret value
operator -q service add web --address 192.0.2.1 --port 80
token=$(operator user token ann)
refuses_network
serves_all 127.0.0.1
refuses 1 'synod access enable' --credentials "$pki/admin/credentials" get /public
synod --credentials "$pki/admin/credentials" -e 127.0.0.1:7400 -q put /unknown-certificate ignored
says 403 http "$NETWORK" /v1/tree/public --cert "$pki/admin/admin.crt" --key "$pki/admin/admin.key"
http "$NETWORK" /readyz
http "$NETWORK" /livez
four_letter "$NETWORK" ruok
has "$out/said" imok

echo "tls_passwords does not open it either, and a client certificate works"
member_stop a
start --tls-clients "$pki/a/clients.crt" --tls-passwords on
refuses_network
synod --credentials "$pki/admin/credentials" -q put /certified yes
http "$NETWORK" /v1/tree/public --cert "$pki/admin/admin.crt" --key "$pki/admin/admin.key"

echo "with access control, the rules decide"
operator -q access grant ann admin /
operator -q access grant anonymous read,watch /public
operator -q access grant apps read /public
operator -q role preset dns
operator -q access enable
serves_all "$NETWORK"
says DENIED native "$NETWORK" get /secret
SYNOD_TOKEN=$token native "$NETWORK" get /secret

echo "disabling it ends the watches of those clients"
member_spawn watch "$SYNOD_BIN/synod" --credentials "$out/anonymous" -e "$NETWORK:7400" watch --initial /public
member_spawn events curl -sSN --cacert "$pki/a/members.crt" "https://$NETWORK:7480/v1/watch/public?initial"
until_true has "$out/watch.log" /public
until_true has "$out/events.log" /public
SYNOD_TOKEN=$token native "$NETWORK" access disable
until_true eval '! member_runs events'
operator -q put /public value
refuses_network
[ "$(grep -c /public "$out/watch.log")" = 1 ] || fail "the watch has gone on: $(cat "$out/watch.log")"

echo "tls = optional still admits all clients"
member_stop a
start --tls optional
serves_all "$NETWORK"
