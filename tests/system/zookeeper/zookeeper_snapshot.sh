#!/usr/bin/env bash
# ZooKeeper starts from the snapshot that the example WriteSnapshot.java takes of Synod, and serves the same nodes.
#
#     ZOOKEEPER_JARS=CLASS_PATH    another ZooKeeper than Debian's
# test: needs=jdk
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool /usr/share/zookeeper/bin/zkServer.sh zookeeper
need_tool javac "Java 25"

ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-tls optional --zookeeper-user apps)
ensemble_start a
ensemble_user apps read,watch,create,write,delete /
drive tests/system/zookeeper/write_snapshot.py
