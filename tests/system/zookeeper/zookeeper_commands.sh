#!/usr/bin/env bash
# ZooKeeper's four-letter commands with true values, read by ZooKeeper's own tools; and a port that is taken.
# test: suite=gate-asan
set -eu
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the tools connect in plain text; zookeeper_access.sh has TLS and access control
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

MEMBER_OPTIONS=(--zookeeper-timeout-min-ms 5000 --zookeeper-timeout-max-ms 600000)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR address=${MEMBER_ZOOKEEPER[a]}
set -x
python3 -B tests/system/zookeeper/commands.py "$address" "$SYNOD_BIN/synod" --timeout 60
until_true has "$out/a.log" "started: .* zookeeper=$address "
until_true has "$out/a.log" 'refused the four-letter command dump from .*: it would show paths that ACLs protect'
exits 1 synod doctor --timeout 60 >"$out/doctor"
has "$out/doctor" '^FAIL  ensemble: acls: 1 node has an ACL, but access control is disabled' || fail "$(cat "$out/doctor")"

if have_module kazoo python3-kazoo; then
	/usr/bin/python3 -c 'import sys, kazoo.client
client = kazoo.client.KazooClient(sys.argv[1], timeout=60)
client.start(60)
assert client.server_version() == (3, 8, 0) and client.command(b"ruok") == "imok"' "$address"
fi
if have_tool /usr/share/zookeeper/bin/zkServer.sh zookeeper; then
	printf '%s\n' "clientPort=${address##*:}" clientPortAddress=127.0.0.1 "dataDir=$out" >"$out/zoo.cfg"
	shows_mode() { ZOO_LOG_DIR=$out /usr/share/zookeeper/bin/zkServer.sh status "$out/zoo.cfg" | grep -x 'Mode: standalone'; }
	until_true shows_mode # it gives up after 5 s
fi

# Solr's status page is red unless the leader has as many followers as Solr's connect string.
member_join l "$(synod -q --timeout 60 --access-key "$out/a/access.key" member add l "127.0.0.1:$(free_port)" --learner)"
has_learner() { python3 -Bc 'import sys, wire; print(wire.four_letter(sys.argv[1], "mntr"))' "$address" >"$out/mntr" &&
	has "$out/mntr" $'^zk_synced_observers\t1$'; }
until_true has_learner
[ "$(grep -cx -e $'zk_followers\t0' -e $'zk_learners\t1' "$out/mntr")" = 2 ] || fail "$(cat "$out/mntr")"
member_stop l

exits 1 "$SYNOD_BIN/synodd" --data "$out/second" --clients 127.0.0.1:0 --peers second=127.0.0.1:"$(free_port)" \
	--http off --zookeeper "$address" 2>"$out/second.log"
has "$out/second.log" "cannot listen for ZooKeeper clients at $address" || fail "$(cat "$out/second.log")"
member_stop a
