#!/usr/bin/env bash
# HTTP of a member that encrypts: open to whoever has a client's certificate, and clear to all others about why not.
# test: suite=gate-asan subject=tls
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_prepare
PATH=$SYNOD_BIN:$PATH
place=$ENSEMBLE_DIR/ensemble
http=127.0.0.1:$(free_port)

start() {
	member_spawn a synodd -f "$place/a/synod.conf" --http "$http" "$@"
	until_true curl -fsk "$scheme://$http/readyz"
}

stop() {
	kill "${MEMBER_PID[a]}"
	wait "${MEMBER_PID[a]}"
	unset "MEMBER_PID[a]"
}

# says WORDS COMMAND...: it prints them.
says() {
	local words=$1
	shift
	"$@" >"$ENSEMBLE_DIR/said" 2>&1 || true
	grep -qF -- "$words" "$ENSEMBLE_DIR/said" || fail "$*: no \"$words\" in: $(cat "$ENSEMBLE_DIR/said")"
}

set -x
synod init "$place" --member "a=127.0.0.1:$(free_port)" >/dev/null
synod cert issue ann --dir "$place" >/dev/null
cd "$place/ann"
nobody=(curl -sS --max-time 20 --cacert members.crt)
ann=("${nobody[@]}" --cert ann.crt --key ann.key)
scheme=https
start
export SYNOD_CREDENTIALS=$place/admin/credentials
closed() { synod access show | grep -q '^access control is enabled'; }
until_true closed

# Who he is stands in his certificate, and what he may do in rules.
says "DENIED" "${ann[@]}" "https://$http/v1/tree/"
synod access grant ann all /

# Plain text is told so, and so is whoever has no certificate; those who look after the process need none.
says "this port requires TLS" curl -sS "http://$http/v1/members"
says "requires a client certificate" "${nobody[@]}" "https://$http/v1/members"
says ok "${nobody[@]}" "https://$http/livez"

# Small, large, and as it happens.
head -c 1000000 /dev/urandom >"$ENSEMBLE_DIR/large"
"${ann[@]}" -f --data-binary "@$ENSEMBLE_DIR/large" -X PUT "https://$http/v1/tree/large" -o /dev/null
"${ann[@]}" -f "https://$http/v1/tree/large" | cmp - "$ENSEMBLE_DIR/large"
"${ann[@]}" -N --max-time 60 "https://$http/v1/watch/colour?data" >"$ENSEMBLE_DIR/watched" 2>&1 &
watch=$!
written() { "${ann[@]}" -fX PUT -d blue "https://$http/v1/tree/colour" -o /dev/null && grep -q blue "$ENSEMBLE_DIR/watched"; }
until_true written

# Answers about many nodes are made elsewhere, and for the same user.
for first in 0 100 200 300 400 500; do
	python3 -c 'import json, sys; first = int(sys.argv[1]); print(json.dumps({"then": [
		{"op": "create", "path": f"/many/{i}", "parents": True} for i in range(first, first + 100)]}))' "$first" |
		"${ann[@]}" -f --data-binary @- "https://$http/v1/txn" -o /dev/null
done
[ "$("${ann[@]}" -f "https://$http/v1/tree/many?recurse" | grep -o '"path":' | wc -l)" = 601 ]

# A certificate that is revoked opens nothing any more, and closes what it had opened.
SYNOD_CREDENTIALS=$place/admin/credentials synod cert revoke ann --dir "$place" >/dev/null
wait "$watch" || true
says "revoked" "${ann[@]}" "https://$http/v1/members"

# Who has no certificate, but a token or a password, is let in where that is said, natively and over HTTP.
token=$(synod user token web)
synod access grant web read /large
printf 'endpoints = %s\nauthority = members.crt\n' "$(sed -n 's/^endpoints = //p' "$place/admin/credentials")" \
	>"$place/admin/authority"
web=(env SYNOD_CREDENTIALS="$place/admin/authority" SYNOD_TOKEN="$token" synod)
says "the member requires a client certificate" "${web[@]}" get /large
stop
start --tls-passwords on
"${web[@]}" get /large | cmp - "$ENSEMBLE_DIR/large"
says "DENIED" "${web[@]}" get /colour
says "DENIED" env SYNOD_CREDENTIALS="$place/admin/authority" synod get /large
"${nobody[@]}" -f -H "Authorization: Bearer $token" "https://$http/v1/tree/large" | cmp - "$ENSEMBLE_DIR/large"
says "DENIED" "${nobody[@]}" "https://$http/v1/tree/large"

# Keys are found below a node that cannot be seen.
synod set -p /veil/hidden/seen blue
synod access grant --force web read,watch /consul/keys
synod access grant web read,watch /veil
synod access grant web none /veil/hidden
synod access grant web read,watch /veil/hidden/seen
says '["veil/hidden/seen"]' "${nobody[@]}" -f -H "X-Consul-Token: $token" "https://$http/v1/kv/veil/hid?keys"

# While members change they take both.  A member that does not encrypt says so in its log.
synod access disable
synod access revoke ann /
synod access revoke admin /
says "the name in your certificate" synod access enable
stop
start --tls optional
"${nobody[@]}" -f "https://$http/v1/members" -o /dev/null
curl -fsS "http://$http/v1/members" -o /dev/null
stop
scheme=http
start --tls off
says "wrong version" "${ann[@]}" "https://$http/v1/members"
until_true grep -q "sent a TLS handshake to the plain HTTP port" "$ENSEMBLE_DIR/a.log"
stop
