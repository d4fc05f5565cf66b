#!/usr/bin/env bash
# The members of 0.2.0 are stopped, and this version starts on their data at new addresses.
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
SYNOD_BIN=${RELEASED_BIN[0.2.0]}
restart a b c
ensemble_serves a b c
synod -q --timeout 60 put /key one
for name in a b c; do serves "$name" one; done

SYNOD_BIN=$ENSEMBLE_BIN
place a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
restart a b c
for name in a b c; do serves "$name" one; done
until_true is_listed a=127.0.1.1 b=127.0.1.2 c=127.0.1.3
