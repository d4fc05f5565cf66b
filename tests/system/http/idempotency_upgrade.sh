#!/usr/bin/env bash
# An Idempotency-Key that 0.2.0 stored makes no second node after an upgrade.
set -eu
ENSEMBLE_SECURE=no # 0.2.0 needs permission on /idempotency
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS

# post MEMBER KEY
post() {
	member_curl "$1" "" '/v1/tree/queue/job-?parents' -f -d x -H "Idempotency-Key: $2"
}

post b old
ensemble_upgrade
new=$(post b new)
member_curl c "" '/v1/tree/queue/job-?parents' -d x -H 'Idempotency-Key: old' | grep 'the idempotency key was used'
[ "$(post c new)" = "$new" ]
[ "$(synod ls /queue | wc -l)" = 2 ]
