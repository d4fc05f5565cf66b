#!/usr/bin/env bash
# The user, address, name and age behind sessions, leases and locks, and the reasons of an instance's own checks:
# through every interface, with access control, and after a failover and a restart.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS ENSEMBLE_PKI PATH=$SYNOD_BIN:$PATH
ensemble_user ann read,write,create,delete,lock,watch /app
ensemble_user bob read /app
ensemble_user ops admin,read /app
python3 -B tests/system/access/client_identity.py "${MEMBER_HTTP[a]}" "${MEMBER_HTTP[b]}" "${MEMBER_ZOOKEEPER[c]}"

holder_at() {
	member_curl "$1" admin /v1/locks/app/kept -f | jq -ce '.contenders[0] | [.user, .address, .client_name, .opened_ms]'
}

is_unchanged_at() {
	[ "$(holder_at "$1")" = "$holder" ]
}

names_the_dead() {
	member_curl "$1" admin /v1/status -f | jq -e --arg dead "$2" 'any(.members[]; .name == $dead and (.reachable | not))'
}

holder=$(holder_at a)
[[ $holder == '["ann","127.0.0.5","kept",1'* ]]
leader=$(ensemble_leader)
other=a
[ "$leader" != a ] || other=b
member_kill "$leader"
until_true is_unchanged_at "$other"
until_true names_the_dead "$other" "$leader"
member_start "$leader"
ensemble_agrees 60

synod -q backup "$ENSEMBLE_DIR/backup"
for name in a b c; do
	member_stop "$name"
done
for name in a b c; do
	member_start "$name"
done
ensemble_agrees 60
for name in a b c; do
	until_true is_unchanged_at "$name"
done

for name in a b c; do
	member_kill "$name"
	rm -r "${ENSEMBLE_DIR:?}/$name"
done
for name in a b c; do
	member_start "$name" --restore "$ENSEMBLE_DIR/backup"
done
ensemble_agrees 60
until_true is_unchanged_at c
