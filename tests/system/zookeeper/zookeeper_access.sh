#!/usr/bin/env bash
# The ZooKeeper port with TLS and access control: users, limits, logs, metrics, certificates and a learner.
# test: suite=check subject=access
set -eu
ENSEMBLE_ZOOKEEPER=yes ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl

MEMBER_OPTIONS=(--zookeeper-timeout-max-ms 3600000)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
synod put -q /app ''
ensemble_user ann all /app
ensemble_user bob
ensemble_user shop all /apps/team/shop read /keeper/shop
for limit in few:connections=2 single:sessions=1 watcher:watches=2 slow:requests=200; do
	ensemble_user "${limit%:*}" all /app
	synod put -q -p "/synod/access/limits/${limit%:*}" "${limit#*:}"
done
member_stop a
member_start a --audit "$out/audit" --audit-writes on --tls-passwords on --slow-request-ms 1
ensemble_agrees 60

# check NAME MEMBER [ARGUMENT...]
check() { python3 -B tests/system/zookeeper/access.py "$ENSEMBLE_PKI" "$1" "${MEMBER_ZOOKEEPER[$2]}" "${@:3}"; }
# audited USER PATTERN
audited() { until_true has "$out/audit" "\"user\":\"$1\",\"from\":\"127.0.0.1:[0-9]*\",\"protocol\":\"zookeeper\",$2"; }
has_metric() { member_curl a admin /metrics -f | grep -x -e "$1"; }

set -x
# shellcheck disable=SC2016 # the inner shell expands them
check users a bash -c '"$0" status --timeout 60 >"$1/status" && "$0" status --timeout 60 --json >"$1/json"' \
	"$SYNOD_BIN/synod" "$out"
port=${MEMBER_ZOOKEEPER[a]##*:}
has "$out/status" "^ZooKeeper clients: [1-9][0-9]* at a (port $port)$" || fail "$(cat "$out/status")"
has "$out/json" "\"zookeeper_port\": *$port," || fail "$(cat "$out/json")"
has "$out/json" '"acl_nodes": *1\b' || fail "$(cat "$out/json")"

audited ann '"action":"login","result":"OK"'
audited ann '"action":"create","path":"/app/ann","result":"OK"'
audited ann '"action":"set","path":"/app/m","result":"OK"'
audited ann '"action":"set_acl","path":"/app/m","result":"OK"'
audited ann '"action":"create","path":"/elsewhere","result":"DENIED"'
audited bob '"action":".*"result":"DENIED"'
until_true has_metric 'synod_zookeeper_requests_total{operation="multi"} 1'
until_true has_metric 'synod_zookeeper_closes_total{cause="auth_failed"} 1'
until_true has_metric 'synod_member_zookeeper_clients 0'
until_true has_metric 'synod_request_errors_total{door="zookeeper",.*error="NOT_FOUND"} 1'

for name in certificates ancestors keeper watches; do check "$name" a; done
[ "$(synod --credentials "$ENSEMBLE_PKI/ann/credentials" get /app/own)" = value-of-ann ]
[ "$(member_curl a ann /v1/tree/app/own -o /dev/null -w '%{http_code}')" = 403 ]
refuses 1 DENIED --credentials "$ENSEMBLE_PKI/shop/credentials" stat /apps
is_logged() { has "$out/a.log" "refused a ZooKeeper $1" || { check refusals a && false; }; }
for line in {getData,multi,multiRead}' request: .*shop.* /apps' '.* suppressed='; do until_true is_logged "$line"; done

is_anonymous_refusal_logged() { check anonymous a && has "$out/a.log" 'refused a ZooKeeper client.*set zookeeper_user'; }
check anonymous a
until_true is_anonymous_refusal_logged # the log has at most one refusal a second
audited anonymous '"action":"login","reason":"access control is enabled.*"result":"DENIED"'

for limit in connection session watch request; do check "${limit}_limit" a; done
until_true has_metric 'synod_zookeeper_closes_total{cause="limit"} 2'
is_slow_request_logged() { check request_limit a && has "$out/a.log" 'slow request: .* protocol=zookeeper'; }
has "$out/a.log" 'slow request: .* protocol=zookeeper' || until_true is_slow_request_logged

check revocation a "$SYNOD_BIN/synod"
old=$(check serial a)
synod -q cert renew a --dir "$ENSEMBLE_PKI"
has_new_certificate() { new=$(check serial a) && [ "$new" != "$old" ]; }
until_true has_new_certificate

ensemble_user apps all /app
MEMBER_EXTRA[l]='--zookeeper-tls optional --zookeeper-user apps --zookeeper-super-digest super:D/InIHSb7yEEbrWz8b9l71RjZJU='
member_join l "$(synod -q --timeout 60 member add l "127.0.0.1:$(free_port)" --learner)"
until_true check learner l
check unnamed l
check plain l "${MEMBER_CLIENTS[l]}" "${MEMBER_HTTP[l]}"

! grep -e value-of-ann -e password-of-bob -e D/InIHSb7 "$out/audit" "$out"/*.log || fail "a log has a value or a secret"
member_stop l
member_stop a
