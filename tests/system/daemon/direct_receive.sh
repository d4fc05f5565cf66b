#!/usr/bin/env bash
# Members receive from their links directly.  One whose self-test of nng fails says so, and works with the others.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

out=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$out"; ensemble_cleanup' EXIT
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$out/hidden.so" tests/preload/hidden_socket.c

# Succeeds if an epoll set of the member watches a socket for input alone, which only direct receiving does:
# EPOLLET, EPOLLRDHUP and EPOLLIN, and the two events that are always reported.
receives_directly() {
	grep -qsE '^tfd:.* events: 80002019 ' "/proc/${MEMBER_PID[$1]}"/fdinfo/*
}

leads() {
	[ "$(ensemble_leader)" = "$1" ] || { synod -q member transfer "$1" && false; }
}

# Write through each member, and read through another.
exchange() {
	local pair
	for pair in ab bc ca; do
		synod -q -e "${MEMBER_CLIENTS[${pair:0:1}]}" --timeout 60 put /k "$1 $pair"
		[ "$(synod -e "${MEMBER_CLIENTS[${pair:1}]}" --timeout 60 get /k)" = "$1 $pair" ] || fail "a stale read"
	done
}

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
for name in a b c; do
	until_true receives_directly "$name"
	! has "$ENSEMBLE_DIR/$name.log" 'direct receiving' || fail "$(cat "$ENSEMBLE_DIR/$name.log")"
done

member_stop c
LD_PRELOAD=$out/hidden.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 member_start c
ensemble_agrees 60
until_true has "$ENSEMBLE_DIR/c.log" "direct receiving from other members is off.*socket cannot be found"
for name in c a; do
	until_true leads "$name"
	exchange "$name"
done
! receives_directly c || fail "c receives directly although its self-test has failed"
for name in a b c; do
	member_stop "$name"
done
