#!/usr/bin/env bash
# All addresses of a secured ensemble with a learner change at once, through the peers setting.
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

# certify NAME...: renews the certificates for the members' client addresses.
certify() {
	local name
	for name; do
		synod -q --timeout 0.2 cert renew --dir "$ENSEMBLE_PKI" --member "$name=${MEMBER_CLIENTS[$name]}" >/dev/null
	done
}

set -x
place a=127.0.0.1 b=127.0.0.2 c=127.0.0.3
ensemble_certificates a b c
restart a b c
ensemble_serves a b c
ensemble_secured
MEMBER_JOIN[d]=$(synod -q --timeout 60 member add d 127.0.0.4:7401 --learner)
MEMBER_CLIENTS[d]=127.0.0.4:7400
member_start d
synod -q --timeout 60 put /key one
until_true logs d started:
serves d one

# A majority moves first.  Only the learner's own peers name the learner.
place a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
MEMBER_JOIN[d]='' MEMBER_CLIENTS[d]=127.0.1.4:7400 MEMBER_EXTRA[d]="--peers $ENSEMBLE_PEERS,d=127.0.1.4:7401"
certify a b c d
restart a b
synod -q --timeout 60 put /key two
until_true is_listed a=127.0.1.1 b=127.0.1.2 c=127.0.0.3 d=127.0.0.4
member_start c
member_start d
until_true is_listed c=127.0.1.3 d=127.0.1.4
serves c two
serves d two
synod member list | grep '^d .*127.0.1.4:7400'

# The voters rotate their addresses while the learner keeps its settings.
place a=127.0.1.2 b=127.0.1.3 c=127.0.1.1
certify a b c
restart a b c d
until_true is_listed a=127.0.1.2 b=127.0.1.3 c=127.0.1.1 d=127.0.1.4
synod -q --timeout 60 put /key three
serves d three

# One member moves and returns while the others keep running.
for host in 127.0.3.2 127.0.1.3; do
	member_stop b
	member_start b --peers a=127.0.1.2:7401,b=$host:7401,c=127.0.1.1:7401
	until_true is_listed b=$host
	until_true logs b "now has the new address of member b: address=$host"
done

# An outdated entry does not undo a move, although its address can still be bound.
synod -q --timeout 60 member move c 127.0.2.3:7401
synod -q --timeout 60 put /key four
serves c four
synod status --wait 60
until_true grep -qa 127.0.2.3:7401 "$ENSEMBLE_DIR/c/promise.b"
restart a b c d
until_true logs c 'started: .* peers=127.0.2.3:7401'
serves c four
is_listed c=127.0.2.3
exits 1 grep 'peers has a new address' "$ENSEMBLE_DIR"/[abcd].log

# An address that the host does not have is reported, and the member stays where it is.
member_stop a
member_start a --peers a=192.0.2.1:7401,b=127.0.1.3:7401,c=127.0.1.1:7401
until_true logs a 'cannot listen for members at 192.0.2.1:7401: .* stays at 127.0.1.2:7401'
until_true logs a 'started: .* peers=127.0.1.2:7401'

# A new member learns the recorded addresses.
MEMBER_JOIN[e]=$(synod -q --timeout 60 member add e 127.0.1.5:7401 --learner)
MEMBER_CLIENTS[e]=127.0.1.5:7400
member_start e
for name in a b c d; do until_true logs e "connected to member $name"; done
serves e four
