#!/usr/bin/env bash
# kazoo's calls and recipes, with TLS and access control, and across a crash of the leader.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/zookeeper/programs/driver.sh
. tests/zookeeper/programs/driver.sh

need_module kazoo python3-kazoo
test_on_ensemble kazoo secured
