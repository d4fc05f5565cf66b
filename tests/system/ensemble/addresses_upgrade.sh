#!/usr/bin/env bash
# Addresses change while a member of 0.2.0 holds the feature level back.  They are recorded after the upgrade.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --net --mount
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/addresses.sh
. tests/support/addresses.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build 0.2.0 || skip "the git history does not contain 0.2.0"

set -x
place a=127.0.0.1 b=127.0.0.2 c=127.0.0.3
SYNOD_BIN=${RELEASED_BIN[0.2.0]} restart a b c
ensemble_serves a b c
synod -q --timeout 60 put /key one
for name in a b c; do serves "$name" one; done

place a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
restart a b
SYNOD_BIN=${RELEASED_BIN[0.2.0]} member_start c --listen 127.0.1.3:7401
synod -q --timeout 60 put /key two
serves c two
until_true logs a 'not recorded yet: that needs feature level 2'
is_listed a=127.0.0.1 b=127.0.0.2 c=127.0.0.3

# Level 1 records an address on request.
synod -q --timeout 60 member move a 127.0.1.1:7401
until_true logs a 'now has the new address of member a'

# The membership has changed since the founding, and c has no record of its earlier peers: it needs a move as well.
member_stop c
synod -q --timeout 60 member move c 127.0.1.3:7401
member_start c --listen 127.0.1.3:7401
until_true is_listed a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
serves c two
