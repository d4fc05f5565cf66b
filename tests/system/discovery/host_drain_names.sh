#!/usr/bin/env bash
# The drain of a member's host applies within a registration, also if the ensemble knows that member only by a host name.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool ip iproute2
need_namespaces --net --mount
ip link set lo up
ip address add 10.8.0.1/24 dev lo
hosts=$(mktemp)
printf '%s\n' '127.0.0.1 localhost' '10.8.0.1 a.test' >"$hosts"
mount --bind "$hosts" /etc/hosts
rm "$hosts"

# shellcheck disable=SC2317 # ensemble_start calls it
ensemble_ports() {
	MEMBER_CLIENTS=([a]=127.0.0.1:7001)
	ENSEMBLE_PEERS=a=a.test:7101
	ENDPOINTS=127.0.0.1:7001
}

# registers_as STATE ID: the first version of the record has that state.
registers_as() {
	synod -q service add web --id "$2" --address 10.8.0.1 --port 80
	synod get "/services/web/$2" | jq -e ".state == \"$1\""
	synod stat --json "/services/web/$2" | jq -e '.stat | .created == .modified'
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
registers_as passing before
synod host drain 10.8.0.1 | grep -x 'draining a: 1 instance'
registers_as critical during
synod host undrain a | grep -x 'undrained a: 2 instances'
registers_as passing after
[ "$(synod resolve web --json | jq length)" = 3 ]
