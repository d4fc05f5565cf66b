#!/usr/bin/env bash
# Each accepted auth_to_local rule gives a principal the id that ZooKeeper's own KerberosName gives it.
#
#     SEED=1 LISTS=1500            the generated lists of rules
#     ZOOKEEPER_JARS=CLASS_PATH    another ZooKeeper than Debian's
# test: needs=name-rules
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool /usr/share/zookeeper/bin/zkServer.sh zookeeper
need_tool javac "Java 25"
python3 -B tests/system/zookeeper/name_rules/compare.py "$SYNOD_BIN/name-rules" \
	"${ZOOKEEPER_JARS:-/usr/share/java/zookeeper.jar}" "${SEED:-1}" "${LISTS:-1500}"
