#!/usr/bin/env bash
# --recover on a host that no longer has the member's address.  It still finds a majority, also at new addresses.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --net
ENSEMBLE_SECURE=no # certificates would have to be issued for each address
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() { tail -n 15 "$ENSEMBLE_DIR"/*.log; }

# recover STATUS TEXT PEERS: the ZooKeeper address is left over from the old host.
recover() {
	exits "$1" "$SYNOD_BIN/synodd" --recover --yes --name a --data "$ENSEMBLE_DIR/a" --peers "$3" \
		--zookeeper 192.0.2.1:2181 >"$ENSEMBLE_DIR/recover.log" 2>&1
	has "$ENSEMBLE_DIR/recover.log" "$2" || fail "--recover does not say: $2"
}

ip link set lo up
ip address add 192.0.2.1/32 dev lo
ensemble_prepare
ensemble_ports a b c
ENSEMBLE_PEERS=a=192.0.2.1:7401,b=127.0.0.2:7401,c=127.0.0.3:7401
for name in a b c; do
	member_start $name
done
until_true setup_synod -e "$ENDPOINTS" put /kept yes
ensemble_agrees 60
member_kill a
member_kill c
ip address del 192.0.2.1/32 dev lo

# Usually b dials a.
recover 1 'form a majority' a=127.0.0.11:7401

member_kill b
ENSEMBLE_PEERS=a=127.0.0.11:7401,b=127.0.0.12:7401,c=127.0.0.13:7401
member_start b
members_listen 60
recover 1 'form a majority' $ENSEMBLE_PEERS

member_kill b
ENSEMBLE_PEERS=a=127.0.0.11:7401
recover 0 "set peers to $ENSEMBLE_PEERS" $ENSEMBLE_PEERS
member_start a
[ "$(setup_synod -e "$ENDPOINTS" --timeout 60 get /kept)" = yes ] || fail "the recovered member does not serve"
