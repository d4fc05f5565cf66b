#!/usr/bin/env bash
# Gateways reach their member in process: without a socket or a certificate for the member's address, with the HTTP
# client's address, and under the same limits as other clients.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl
ensemble_prepare
out=$ENSEMBLE_DIR
pki=$out/pki
port=$(free_port)
peer_port=$(free_port)
http_port=$(free_port)

start() {
	member_spawn a "$SYNOD_BIN/synodd" -f "$pki/a/synod.conf" --segment-bytes 1M --peers "a=127.0.0.1:$peer_port" \
		--clients "127.0.0.1:$port" --http "127.0.0.1:$http_port" --tls-passwords on "$@"
	until_true http 1 /readyz -f
}

# http N PATH [CURL OPTION...]: a request from the address 127.0.0.N.
http() {
	curl -sS -4 --max-time 30 --cacert "$pki/a/members.crt" --interface "127.0.0.$1" "${@:3}" "https://localhost:$http_port$2"
}

# as USER N PATH [CURL OPTION...]: the same with the certificate of USER.
as() {
	http "${@:2}" --cert "$pki/$1/$1.crt" --key "$pki/$1/$1.key"
}

# says TEXT COMMAND...
says() {
	"${@:2}" >"$out/said" 2>&1 || true
	grep -qF -- "$1" "$out/said"
}

descriptors() {
	find "/proc/${MEMBER_PID[a]}/fd" -mindepth 1 | wc -l
}

has_at_most() {
	[ "$(descriptors)" -le "$1" ]
}

set -x
synod init "$pki" --member "a=localhost:$port" >/dev/null
for user in ann eve; do synod cert issue "$user" --dir "$pki" >/dev/null; done
export SYNOD_CREDENTIALS=$pki/admin/credentials
start --audit "$out/audit" --audit-writes on
synod --timeout 60 put -pq /app/colour blue
synod user add bob --file <(echo 'correct horse') >/dev/null
for user in ann bob eve; do synod -q access grant "$user" all /app; done

# The certificate does not name the address at which the member listens.
says 'not for this address' synod -e "127.0.0.1:$port" get /app/colour
[ "$(as ann 1 /v1/tree/app/colour -f)" = blue ]
[ "$(as ann 1 '/v1/kv/none' -o /dev/null -w '%{http_code}')" = 403 ]
says '"name":"a"' as admin 1 /v1/status
says DENIED as ann 1 /v1/tree/other -X PUT -d x
says DENIED http 1 /v1/tree/app/colour

# The audit log has the address of each client, also when one user has several.
as ann 7 /v1/tree/app/seven -f -X PUT -d x -o /dev/null
as ann 8 /v1/tree/app/eight -f -X PUT -d x -o /dev/null
http 9 /v1/tree/app/nine -f -X PUT -d x -o /dev/null -u 'bob:correct horse'
until_true has "$out/audit" '"user":"ann","from":"127.0.0.7:[0-9]*".*"/app/seven"'
until_true has "$out/audit" '"user":"ann","from":"127.0.0.8:[0-9]*".*"/app/eight"'
until_true has "$out/audit" '"user":"bob","from":"127.0.0.9:[0-9]*".*"/app/nine"'

# A user context has no descriptor.
before=$(descriptors)
for host in {20..49}; do as ann "$host" /v1/tree/app/colour -f -o /dev/null; done
until_true has_at_most $((before + 5))

# What a gateway sends in place of the member's key is worth nothing on the network.
sed -n 's/^#define LOGIN_KEY_GATEWAY "\(.*\)"/\1/p' shared/protocol/login.h >"$out/key"
[ -s "$out/key" ]
says WRONG_LOGIN synod --credentials "$pki/ann/credentials" --access-key "$out/key" get /app/colour

# Wrong passwords are throttled by the HTTP client's address.
guess() { says BUSY http 60 /v1/tree/app/colour -u "bob:wrong$((guesses += 1))" --max-time 3 || has "$out/said" 'timed out'; }
are_guesses_audited() { [ "$(grep -c '"from":"127.0.0.60:.*WRONG_LOGIN' "$out/audit")" -ge 10 ]; }
for guesses in {1..10}; do says WRONG_LOGIN http 60 /v1/tree/app/colour -u "bob:wrong$guesses"; done
until_true guess
until_true are_guesses_audited
has "$out/audit" '"for":"127.0.0.60:.*WRONG_LOGIN'
[ "$(http 61 /v1/tree/app/colour -f -u 'bob:correct horse')" = blue ]

# A user's limits count over all addresses.
synod put -pq /synod/access/limits/eve 'sessions=2'
refuses_lease_from() { says limit_sessions as eve "$1" '/v1/leases?ttl=600' -X POST; }
until_true refuses_lease_from 70 # the member reads the limits once a second
refuses_lease_from 71
host=71
synod put -pq /synod/access/limits/eve 'connections=2'
connect_from_new_host() {
	as eve $((host += 1)) /v1/tree/app/colour --max-time 2 -o /dev/null || true
	has "$out/a.log" 'user eve is limited to 2 connections'
}
until_true connect_from_new_host
# At that limit an event stream gets no connection of its own, and shares the one for requests.
as eve 70 '/v1/watch/app/colour?initial' -N --max-time 120 >"$out/stream" 2>&1 &
until_true has "$out/stream" 'event: state'

# A revoked certificate stops working, although its context exists.
synod cert revoke ann --dir "$pki" >/dev/null
until_true says revoked as ann 7 /v1/tree/app/colour

# Anonymous HTTP clients count against the limits of an address.
synod -q access grant anonymous all /app
member_stop a
start --limit-sessions 1
lease() { says limit_sessions http 1 '/v1/leases?ttl=600' -X POST; }
until_true lease
member_stop a
