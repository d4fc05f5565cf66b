#!/usr/bin/env bash
# Clients reach a secured ensemble only by one name or through one TCP balancer, while members are busy, frozen or without a leader.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --net --mount
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/addresses.sh
. tests/support/addresses.sh

NAME=members.test:7400 BALANCER=127.0.0.9:7001
printf '127.0.0.%d members.test\n' 1 2 3 >"$out/hosts"
mount --bind "$out/hosts" /etc/hosts
place a=127.0.0.1 b=127.0.0.2 c=127.0.0.3
ENSEMBLE_PKI=$out/pki
setup_synod init "$ENSEMBLE_PKI" --member a=127.0.0.1,b=127.0.0.2,c=127.0.0.3 --san members.test,127.0.0.9 >/dev/null
export SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/credentials
for name in a b c; do
	member_start "$name" --advertise "${MEMBER_CLIENTS[$name]%:*}:9" # unreachable
done
member_spawn balancer python3 tests/system/ensemble/shared_endpoint.py 7001 127.0.0.{1,2,3}
until_true port_is_taken 7001
until_true synod stat /synod/access/closed
for i in 1 2 3; do # a backup of several pieces, which must all come from one member
	head -c 900000 /dev/urandom | synod -q --timeout 60 put "/large$i" --file -
done

has_dialled() {
	[ "$(grep -c connection "$out/balancer.log")" -ge "$1" ]
}

# shows ENDPOINT PATTERN
shows() {
	synod -e "$1" status | grep -qE "$2"
}

# Busy members get few connections.  A slow machine only adds to the time between them.
kill -STOP "${MEMBER_PID[a]}" "${MEMBER_PID[b]}" "${MEMBER_PID[c]}"
began=$(milliseconds)
spawn put -e "$BALANCER" --timeout 120 put /key busy
until_true has_dialled 3
[ $(($(milliseconds) - began)) -ge 2900 ] || fail "three connections in less than 3 s"
kill -CONT "${MEMBER_PID[b]}" "${MEMBER_PID[c]}"
ends 0 "$pid"

# The first member stays frozen.
for endpoint in "$NAME" "$BALANCER"; do
	synod -q -e "$endpoint" --timeout 60 put /key value
	until_true shows "$endpoint" '^[bc] +(leader|follower)'
	synod -q -e "$endpoint" --timeout 60 backup "$out/backup-${endpoint#*:}"
done
join=$(synod -q -e "$NAME" --timeout 60 member add d 127.0.0.4:7401 --learner | sed -E "s/--join [^ ]+/--join $NAME/")
[[ $join == *"--join $NAME"* ]] || fail "no address to join in: $join"
member_join d "$join"
until_true synod -e "${MEMBER_CLIENTS[d]}" --timeout 5 get /key
member_kill d

# Local reads and the status need no quorum.
serves c value
member_kill b
skips_leaderless() {
	synod -v -e "${MEMBER_CLIENTS[c]}" get /key --consistency local 2>&1 | grep -q 'lost contact'
}
until_true skips_leaderless
for endpoint in "$NAME" "$BALANCER"; do
	[ "$(synod -e "$endpoint" --timeout 60 get /key --consistency local)" = value ] || fail "no local read at $endpoint"
	until_true shows "$endpoint" '^c '
done
