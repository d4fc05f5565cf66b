#!/usr/bin/env bash
# Native, REST and Consul clients lock one path and keep a value there, with access control and a failover.
# test: suite=gate-asan
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user ann read,write,create,lock /orders
ensemble_user bob read,write,create,lock /orders
ensemble_user worker lock /orders
out=$ENSEMBLE_DIR
leader=$(ensemble_leader)
member=a
[ "$leader" != a ] || member=b

# web USER METHOD PATH [CURL OPTION...]
web() { member_curl "$member" "$1" "/v1/$3" -X "$2" "${@:4}"; }
status() { web "$@" -o /dev/null -w '%{http_code}'; }
prints() { [ "$("${@:2}")" = "$1" ]; }
expect() { prints "$@" || fail "expected $1 from: ${*:2}"; }
has_waiter() { [ -n "$(synod ls /orders/17)" ]; }

# shellcheck disable=SC2016 # the command's shell expands them
as_user ann synod lock /orders/17 -- sh -c '"$0" -q put /orders/17 paid --guard "$SYNOD_LOCK:$SYNOD_LOCK_TOKEN"' "$SYNOD_BIN/synod"
until_true prints 200 status bob GET tree/orders/17
expect 403 status bob PUT 'tree/orders/17?ttl=1' -d gone

session=$(web ann PUT session/create | jq -er .ID)
lease=$(web bob POST 'leases?ttl=600' | jq -er .id)
expect 200 status bob PUT "locks/orders/17?lease=$lease&wait=0"
expect false web ann PUT "kv/orders/17?acquire=$session" -d shipped

# An export has the value of a held lock, but no empty lock.
as_user worker synod lock /orders/18 -- true
synod -q export /orders "$out/export"
synod -q import "$out/export" /copy
expect 17 synod ls /copy
expect paid synod get /copy/17

web bob DELETE "locks/orders/17?lease=$lease" -f >/dev/null
expect true web ann PUT "kv/orders/17?acquire=$session" -d shipped
expect false web bob PUT "kv/orders/17?release=$session" -d stolen
expect 423 status bob PUT "locks/orders/17?lease=$lease&wait=0"
exits 4 as_user worker synod lock --wait 0 /orders/17 -- true

as_user worker spawn waiter lock --session-timeout 60 /orders/17 -- touch "$out/granted"
until_true has_waiter
member_kill "$leader"
until_true prints true web ann PUT "kv/orders/17?acquire=$session" -d shipped
[ ! -e "$out/granted" ] || fail "a native client holds the lock of a Consul session"
expect true web ann PUT "kv/orders/17?release=$session" -d delivered
ends 0 "$pid"
[ -e "$out/granted" ]
expect delivered synod get /orders/17
