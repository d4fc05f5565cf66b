#!/usr/bin/env bash
# kazoo's calls and recipes, with TLS and access control, and across a crash of the leader.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/zookeeper/programs/driver.sh
. tests/zookeeper/programs/driver.sh

if ! /usr/bin/python3 -c 'import kazoo' 2>/dev/null; then
	fail_in_ci "kazoo is not installed (package: python3-kazoo)"
	skip "kazoo is not installed (package: python3-kazoo)"
fi
test_on_ensemble kazoo secured
