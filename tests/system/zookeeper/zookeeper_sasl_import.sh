#!/usr/bin/env bash
# `synod import` logs in to Debian's ZooKeeper with each mechanism, and copies sasl ACLs.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
need_tool java default-jre-headless
[ -f /usr/share/java/zookeeper.jar ] || skip_without ZooKeeper zookeeper
sasl_member_start

XDG_STATE_HOME=$ENSEMBLE_DIR/state /usr/bin/python3 -B tests/system/zookeeper/sasl_import.py "${MEMBER_ZOOKEEPER[a]}"
