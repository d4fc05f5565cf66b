#!/usr/bin/env bash
# `synod service add` during an upgrade from 0.2.0: what needs no check nodes works, and the rest is refused clearly.
set -eu
ENSEMBLE_STEADY=no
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
out=$ENSEMBLE_DIR

upgrade() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
}

add() {
	synod service add "$1" --id a --address h --port 1 "${@:2}"
}

# below_level_2 SERVICE
below_level_2() {
	local lease
	lease=$(synod lease grant 600)
	add "$1" --check external --lease "$lease"
	add "$1" --check external
	synod lease revoke "$lease"
	synod service report "$1" a passing
	[ "$("${RELEASED_BIN[0.2.0]}/synod" resolve "$1" --pick random)" = h:1 ]
	"${RELEASED_BIN[0.2.0]}/synod" service drain "$1" a
	synod service report "$1" a warning
	exits 3 synod resolve "$1"
	synod service undrain "$1" a
	refuses 1 'every member has version 0.3.0' service add "$1" --id b --port 1 --check ttl:10m
	refuses 1 'every member has version 0.3.0' service add "$1" --id b --port 1 --check "tcp:${MEMBER_CLIENTS[a]}"
	until_true has_no_lease
}

has_no_lease() {
	[ "$(synod lease ls --json | jq length)" = 0 ]
}

export SYNOD_ENDPOINTS=$ENDPOINTS
below_level_2 old
upgrade a
SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]} below_level_2 mixed
upgrade b
upgrade c
until_true add old --check ttl:10m --initial-status passing --keep-checks
"${RELEASED_BIN[0.2.0]}/synod" resolve old | grep warning
