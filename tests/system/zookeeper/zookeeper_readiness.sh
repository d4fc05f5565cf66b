#!/usr/bin/env bash
# What the ZooKeeper port and /readyz report without a quorum, and when access control refuses every client.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the test enables access control later, without TLS
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR address=127.0.0.1:$(free_port)

ask() { python3 -Bc 'import sys, wire; print(wire.four_letter(*sys.argv[1:]))' "$address" "$1"; }
connect() { python3 -Bc 'import sys, wire; wire.Client(sys.argv[1])' "$address" 2>/dev/null; }
# says PATTERN COMMAND...
says() { "${@:2}" 2>&1 | grep -e "$1"; }
is_refused_because() { ! connect && has "$out/a.log" "$1"; }

set -x
member_stop a
member_stop b
member_start a --zookeeper "$address"
until_true says '^null$' ask isro
[ "$(ask ruok)" = imok ]
[ "$(ask srvr)" = 'This ZooKeeper instance is not currently serving requests' ]

member_start b
until_true connect
until_true says '^rw$' ask isro
is_leader() { synod member transfer a && ask mntr | grep -x $'zk_synced_followers\t1'; }
until_true is_leader

# Without certificates and without zookeeper_user, access control leaves no way in.
export SYNOD_ACCESS_KEY=$out/a/access.key
echo 'correct horse' | synod -e "${MEMBER_CLIENTS[a]}" user add admin
synod -e "${MEMBER_CLIENTS[a]}" access grant admin admin /
synod -e "${MEMBER_CLIENTS[a]}" access enable
until_true is_refused_because 'refused a ZooKeeper client.*set zookeeper_user'
until_true says '^\[!\] zookeeper: access control refuses all' member_curl a admin '/readyz?verbose' -f
