#!/usr/bin/env bash
# An Idempotency-Key makes one node across a rolling upgrade from 0.2.0, at old and new members.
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

upgrade() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
	until_true member_curl "$1" "" /readyz -f
}

has_level_2() {
	member_curl a "" /v1/status -f | jq -e '[.members[].level] | min >= 2'
}

old=$(post b old)
upgrade a
mixed=$(post a mixed)
[ "$(post a old)" = "$old" ]
[ "$(post b mixed)" = "$mixed" ]

upgrade b
upgrade c
until_true has_level_2
new=$(post b new)
[ "$(post c old)" = "$old" ]
[ "$(post c mixed)" = "$mixed" ]
[ "$(post c new)" = "$new" ]
[ "$(synod ls /queue | wc -l)" = 3 ]
