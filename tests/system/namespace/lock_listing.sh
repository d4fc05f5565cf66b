#!/usr/bin/env bash
# `synod locks` and /v1/locks list the keys that Consul sessions hold, to the users that may read them.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user ann read /app none /app/db/denied

put() {
	member_curl a admin "$1" -f -X PUT -d "$2"
}

# lists USER PATH EXPECTED: both interfaces show these LOCK=VALUE pairs; a waiter's ends with "?".
lists() {
	local got summary='[.[] | .lock + "=" + (.contenders[] | .value + if .holds then "" else "?" end)] | join(" ")'
	for got in "$(as_user "$1" synod locks --json "$2" | jq -r "$summary")" \
		"$(member_curl a "$1" "/v1/locks?below=$2" -f | jq -r "$summary")"; do
		[ "$got" = "$3" ] || fail "$1 sees '$got' below $2 instead of '$3'"
	done
}

session=$(put /v1/session/create '{"TTL": "3600s"}' | jq -r .ID)
for key in app/acl app/db app/db/denied app/db/leader app/free app/hidden/key services/web; do
	[ "$(put "/v1/kv/$key?acquire=$session" "${key##*/}")" = true ]
done
put "/v1/kv/app/free?release=$session" free
synod acl set /app/acl world:anyone:a
synod acl set /app/hidden world:anyone:a
lease=$(member_curl a admin '/v1/leases?ttl=3600' -f -X POST | jq .id)
put "/v1/locks/app/db/job?lease=$lease" native

lists ann /app "/app/db=db /app/db/job=native /app/db/leader=leader"
lists ann /app/db/leader /app/db/leader=leader
lists admin /consul /consul/kv/services/web=web
[ "$(synod locks | grep -c " holds  *exclusive  *- .* consul:$session ")" = 6 ]
[ "$(synod locks /app/db/leader | awk '{ print NF, $7 }' | xargs)" = '7 VALUE 7 leader' ]
synod who /app/db/leader | grep -qx "holder: consul:$session"
synod who /app/free | grep -q '^no owner'
member_curl a ann /v1/locks/app/db/leader -f | jq -e '.contenders[0] | .holds and .user == "admin" and .address == null'
[ "$(member_curl a ann /v1/locks/app/acl -o /dev/null -w '%{http_code}')" = 403 ]
member_curl a ann /v1/locks/app/free -f | jq -e '.contenders == []'
[ "$(member_curl a ann /v1/locks/app -o /dev/null -w '%{http_code}')" = 409 ]

put "/v1/locks/orders/17?lease=$lease" native
synod stat --json /orders | grep -q '"implicit":true'

# A native client waits behind the session.
put "/v1/locks/app/db/leader?lease=$lease&wait=0.01" next
lists ann /app/db/leader "/app/db/leader=leader /app/db/leader=next?"
put "/v1/kv/app/db/leader?release=$session" leader
until_true eval '(lists ann /app/db/leader /app/db/leader=next)'

# The time of the grant is not that of the request, and a new value does not change it.
granted() { synod locks --json "$1" | jq -e ".[0].contenders[0] | $2"; }
granted /app/db/leader '.granted_ms > .created_ms'
synod -q set "/app/db/leader/$(synod ls /app/db/leader)" proclaimed
granted /app/db/leader '.granted_ms == null'
synod locks -l /app/db/leader | grep -q ' holds .* <=20[0-9T:-]*Z '
synod -q set "/app/db/job/$(synod ls /app/db/job)" proclaimed
granted /app/db/job '.granted_ms == .created_ms'
synod locks -l /app/db/job | grep -q ' holds .* 20[0-9T:-]*Z '

# A lock that a delay blocks is not shown as free.
put "/v1/locks/delayed?lease=$lease&delay=600" native
synod -q lease revoke "$lease"
until_true eval 'synod who /delayed | grep -qx "no owner: the lock is delayed"'
[ "$(synod locks /delayed | awk 'NR == 2 { print $2 }')" = delayed ]

# Consul's clients do not queue, so a key in its lock delay has no contenders.  A released key has no delay.
session=$(put /v1/session/create '{"TTL": "3600s", "LockDelay": "60s"}' | jq -r .ID)
for key in lost released; do
	put "/v1/kv/app/ended/$key?acquire=$session" x
done
put "/v1/kv/app/ended/released?release=$session" x
put "/v1/session/destroy/$session" ''
delayed='[{"lock":"/app/ended/lost","holders_max":1,"delay_ms":60000,"contenders":[]}]'
[ "$(member_curl a ann '/v1/locks?below=/app/ended' -f | jq -c .)" = "$delayed" ]
[ "$(as_user ann synod locks --json /app/ended | jq -c .)" = "$delayed" ]

# A leader that the user may not see is not reported as absent.
as_user ann exits 1 synod leader /orders/17
ensemble_user bob read /orders
as_user bob exits 3 synod leader /orders/17
as_user bob exits 1 synod leader --watch /orders/17
