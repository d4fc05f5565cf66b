#!/usr/bin/env bash
# While a member catches up, no port admits a client by obsolete rules, and no command takes its state for the current one.
set -eu
ENSEMBLE_SECURE=no # the log must begin without access control
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
synod -q put /secret hunter2
add_instance secret/one 10.9.9.9
member_join b "$(synod member add b "127.0.0.1:$(free_port)" --learner)"
dns_becomes b secret.service "NOERROR 10.9.9.9"
member_stop b

echo long-password | synod -q user add root
synod -q access grant root admin /
synod -q access grant dns read,watch /services
synod -q access grant dns none /services/secret
token=$(synod -q user token root)
SYNOD_TOKEN=$token synod -q access enable --force

# The gateway does not retry a revoked password for a client that has gone.
echo other-password | SYNOD_TOKEN=$token synod -q user add job
until_true member_curl a - /v1/sessions -f -u job:other-password
SYNOD_TOKEN=$token synod -q user remove job
retry_due=$((SECONDS + 14))

# Until it hears the leader, b has the rules with which it stopped.  It waits 3 s for that, so only earlier responses count.
kill -STOP "${MEMBER_PID[a]}"
start=$(milliseconds)
member_start b
until_true member_curl b - /livez -f
clients=()
{
	for path in '/v1/tree/secret?consistency=local' '/v1/kv/secret?stale&raw' /v1/services/secret '/v1/health/service/secret?stale'; do
		member_curl b - "$path" &
		clients+=($!)
	done
	dns_ask b secret.service &
	clients+=($!)
	synod -e "${MEMBER_CLIENTS[b]}" get --consistency local /secret &
	clients+=($!)
} >>"$ENSEMBLE_DIR/responses" 2>&1
sleep 0.5
early=$(cat "$ENSEMBLE_DIR/responses")
[ $(($(milliseconds) - start)) -lt 3000 ] || early=
kill -CONT "${MEMBER_PID[a]}"
wait "${clients[@]}" || true
[[ ! $early =~ hunter2|10\.9\.9\.9 ]] || fail "an anonymous client was admitted: $early"
dns_becomes b secret.service NXDOMAIN

# A member list that no quorum confirms does not end a command: b still lists c as a learner.
export SYNOD_TOKEN=$token
member_join c "$(synod member add c "127.0.0.1:$(free_port)" --learner)"
dns_becomes c secret.service NXDOMAIN
member_stop c
member_stop b
synod -e "$ENDPOINTS,${MEMBER_CLIENTS[b]}" --timeout 120 member promote c &
promotion=$!
until_true eval 'synod member list | grep -q "learner->voter"'
while [ "$SECONDS" -lt "$retry_due" ]; do sleep 0.5; done
! grep 'login failed' "$ENSEMBLE_DIR/a.log" || fail "the gateway logged in without a request"
member_stop a
member_start b
until_true synod -e "${MEMBER_CLIENTS[b]}" member list
sleep 0.5
member_start a
member_start c
wait "$promotion"
