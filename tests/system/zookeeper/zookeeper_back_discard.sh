#!/usr/bin/env bash
# A running Curator application goes back to ZooKeeper without Synod's writes, and never has two leaders.
# test: suite=nightly run=early needs=curator
MOVE=discard exec tests/system/zookeeper/zookeeper_round_trip.sh
