#!/usr/bin/env bash
# While a member of 0.2.0 keeps the feature level down, the ZooKeeper port refuses sessions and every tool says why.
set -eu
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.2.0 || skip "the git history does not contain 0.2.0"
need_tool curl curl
current=$SYNOD_BIN
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the test enables access control later, without TLS
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

SYNOD_BIN=${RELEASED_BIN[0.2.0]}
ensemble_start a b
SYNOD_BIN=$current
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR address=127.0.0.1:$(free_port)

ask() { python3 -Bc 'import sys, wire; print(wire.four_letter(*sys.argv[1:]))' "$address" "$1"; }
connect() { python3 -Bc 'import sys, wire; wire.Client(sys.argv[1])' "$address" 2>/dev/null; }
# says PATTERN COMMAND...
says() { "${@:2}" 2>&1 | grep -e "$1"; }
is_refused_because() { ! connect && has "$out/a.log" "$1"; }

set -x
member_stop a
member_start a --zookeeper "$address"
ensemble_agrees 60
reason='ZooKeeper clients are refused until every member runs synod 0.3.0'
until_true is_refused_because "$reason"
until_true says "^a: $reason" synod status
until_true says "^FAIL  a: health: $reason" synod doctor
# The member stays ready, or a rolling upgrade would never reach the last member.
until_true says "^\[!\] zookeeper: $reason" member_curl a admin '/readyz?verbose' -f
[ "$(ask ruok)" = imok ]
[ "$(ask isro)" = null ]
[ "$(ask srvr)" = 'This ZooKeeper instance is not currently serving requests' ]

member_stop b
member_start b
until_true connect
until_true says '^rw$' ask isro
is_leader() { synod member transfer a && ask mntr | grep -x $'zk_synced_followers\t1'; }
until_true is_leader
! says ZooKeeper.clients.are synod status || fail "the problem is still reported"

# Without certificates and without zookeeper_user, access control leaves no way in.
export SYNOD_ACCESS_KEY=$out/a/access.key
echo 'correct horse' | synod -e "${MEMBER_CLIENTS[a]}" user add admin
synod -e "${MEMBER_CLIENTS[a]}" access grant admin admin /
synod -e "${MEMBER_CLIENTS[a]}" access enable
until_true is_refused_because 'refused a ZooKeeper client.*set zookeeper_user'
until_true says '^\[!\] zookeeper: access control refuses all' member_curl a admin '/readyz?verbose' -f
