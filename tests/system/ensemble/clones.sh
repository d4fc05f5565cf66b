#!/usr/bin/env bash
# Copies of a secured ensemble's disks run with new peers.  Neither they nor their clients contact the original addresses.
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

failure_context() { tail -n 12 "$out"/*.log; }

place a=127.0.0.1 b=127.0.0.2 c=127.0.0.3
ensemble_certificates a b c
restart a b c
ensemble_serves a b c
ensemble_secured
for entry in d=127.0.0.4 e=127.0.0.5; do
	name=${entry%=*}
	MEMBER_JOIN[$name]=$(setup_synod -q --timeout 60 member add "$name" "${entry#*=}:7401" --learner)
	MEMBER_CLIENTS[$name]=${entry#*=}:7400
	member_start "$name"
	until_true logs "$name" started:
	MEMBER_JOIN[$name]=''
done
for name in b c d e; do
	until_true logs "$name" 'connected to member a'
	until_true grep -qa 127.0.0.5:7401 "$out/$name/promise.b"
done
synod -q --timeout 60 put /key original
for name in a b c d e; do serves $name original; done
restart

# Listeners stand in for the originals.  A member dials those with lower ids as soon as it starts.
member_spawn originals python3 -uc '
import select, socket
ports = [socket.create_server((f"127.0.0.{host}", port)) for host in range(1, 6) for port in (7400, 7401)]
print("listening")
print("contacted", select.select(ports, [], [])[0])'
originals=${MEMBER_PID[originals]}
until_true logs originals listening

# The voter a and the learner d have no clone, and no peers setting names d.  The second start finds its addresses recorded.
place a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
MEMBER_CLIENTS[e]=127.0.1.5:7400 MEMBER_EXTRA[e]="--peers b=127.0.1.2:7401,c=127.0.1.3:7401,e=127.0.1.5:7401"
for name in b c e; do
	setup_synod -q cert renew --dir "$ENSEMBLE_PKI" --member "$name=${MEMBER_CLIENTS[$name]}" >/dev/null 2>&1
done
for round in first second; do
	for name in b c e; do member_start $name; done
	synod -q --timeout 60 put /key $round
	until_true is_listed b=127.0.1.2 c=127.0.1.3 e=127.0.1.5
	for name in b c e; do
		serves $name $round
		synod -e "${MEMBER_CLIENTS[$name]}" member list >"$out/list"
		! has "$out/list" '127\.0\.0\..:7400' || fail "$name sends clients to the originals: $(cat "$out/list")"
	done
	synod status >/dev/null 2>&1 || true # it asks every member that it learns of
	for name in b c e; do member_kill $name; done
	kill -0 "$originals" || fail "an original was contacted in the $round run"
done
logs e 'member d is not contacted at 127.0.0.4:7401'

# An added member has no peers, and one that rejoins has lost its own record of the old addresses.
MEMBER_OPTIONS+=(--rejoin on --rejoin-endpoints "127.0.1.2:7400,127.0.1.3:7400")
for name in b c; do member_start $name; done
until_true is_listed b=127.0.1.2
MEMBER_JOIN[f]=$(setup_synod -q --timeout 60 member add f 127.0.1.6:7401 --learner)
MEMBER_CLIENTS[f]=127.0.1.6:7400
member_start f
until_true logs f started:
logs f 'member a is not contacted at 127.0.0.1:7401'
serves f second
rm -r "${out:?}/a"
setup_synod -q cert renew --dir "$ENSEMBLE_PKI" --member "a=${MEMBER_CLIENTS[a]}" >/dev/null 2>&1
MEMBER_EXTRA[a]="--listen 127.0.1.1:7401"
member_start a
until_true is_listed a=127.0.1.1
serves a second
kill -0 "$originals" || fail "a member that was added to the copy contacted an original"
MEMBER_OPTIONS=("${MEMBER_OPTIONS[@]:0:4}")

# If it was a move after all, an entry in peers brings back the member that has stayed.
ENSEMBLE_PEERS+=,d=127.0.0.4:7401
MEMBER_EXTRA[d]="--peers d=127.0.0.4:7401"
restart b c d
serves d second

# A member without peers is on a machine that lacks its address.  It is a copy, unless the others find it at a new address.
member_kill d
ip address add 127.0.0.1/32 dev lo
ip address add 127.0.1.254/24 dev lo
ip address delete 127.0.0.1/8 dev lo
echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind
MEMBER_CLIENTS[d]=127.0.1.4:7400 MEMBER_JOIN[d]="synodd --name d" MEMBER_EXTRA[d]="--listen 127.0.1.4:7401"
setup_synod -q cert renew --dir "$ENSEMBLE_PKI" --member "d=${MEMBER_CLIENTS[d]}" >/dev/null 2>&1
: >"$out/d.log"
member_start d
until_true logs d "member b is not contacted at 127.0.1.2:7401, because this machine no longer has"
exits 7 synod -e "${MEMBER_CLIENTS[d]}" --timeout 2 get /key
exits 1 logs d 'connected to member'
synod -q --timeout 60 member move d 127.0.1.4:7401
serves d second
