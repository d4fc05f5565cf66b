#!/usr/bin/env bash
# A running Curator application moves from three ZooKeeper servers to Synod by the manual's steps, without two leaders.
# With Curator's default times each move takes minutes, so the ways back are separate tests.
#
#     MOVE=discard, MOVE=keep      go back instead, without or with Synod's writes
#     ZOOKEEPER_JARS=CLASS_PATH    another ZooKeeper and Curator than Debian's
# test: suite=nightly run=early needs=curator
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool /usr/share/zookeeper/bin/zkServer.sh zookeeper
need_tool javac "Java 25"
need_tool jq
[ -f /usr/share/java/curator-recipes.jar ] || skip_without Curator libcurator-recipes-java
need_namespaces --net
ip link set lo up
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--zookeeper-tls optional --zookeeper-user apps)
ensemble_start a b c
ensemble_user apps read,watch,create,write,delete /
PATH=$(realpath "$SYNOD_BIN"):$PATH XDG_STATE_HOME=$ENSEMBLE_DIR/state drive tests/system/zookeeper/round_trip/steps.py
