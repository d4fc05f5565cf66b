#!/usr/bin/env bash
# While many requests for the status wait for a hung member, the other routes of a healthy one do not wait for them.
set -eu
ENSEMBLE_SECURE=no
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
http=${MEMBER_HTTP[a]}

lists_reachable() {
	curl -fsS "http://$http/v1/status" | jq -e "[.members[] | select(.reachable)] | length == $1"
}
until_true lists_reachable 3
kill -STOP "${MEMBER_PID[c]}"
trap 'kill -CONT "${MEMBER_PID[c]}"; ensemble_cleanup' EXIT
until_true synod -e "${MEMBER_CLIENTS[a]}" --timeout 5 put /up 1

# The leader's list is complete, so these do not wait for their timeout of an hour.
for group in member session; do
	timeout 120 "$SYNOD_BIN/synod" -e "$ENDPOINTS" --timeout 3600 "$group" list >/dev/null
done

# The kernel counts the connections that the hung member has not accepted.
count_attempts() {
	ss -Hltn "sport = :${MEMBER_CLIENTS[c]##*:}" | awk '{ print $2 }'
}

# These are more than a worker's queue holds, so a route that shared that queue would be refused.
attempts=$(count_attempts)
requests=()
for _ in {1..150}; do
	exec {fd}<>"/dev/tcp/${http%:*}/${http##*:}"
	printf 'GET /v1/status HTTP/1.0\r\nHost: %s\r\n\r\n' "$http" >&"$fd"
	requests+=("$fd")
done
for target in /metrics /v1/members /v1/sessions /v1/status/leader /v1/agent/members; do
	curl -fsS -o /dev/null "http://$http$target"
done
served=0
for fd in "${requests[@]}"; do
	read -r -u "$fd" _ status _
	[ "$status" != 200 ] || served=$((served + 1))
done
((served >= 100)) || fail "only $served requests for the status were served"
attempts=$(($(count_attempts) - attempts))
((attempts < served)) || fail "$served requests did not share runs: $attempts connections to the hung member"
echo "no request queues behind those that wait for a hung member"
