#!/usr/bin/env bash
# A read-only transaction fails clearly at members of 0.2.0, and works at a new member while the others are still old.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the history does not contain 0.2.0"
SYNOD_BIN=${RELEASED_BIN[0.2.0]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
"${CC:-cc}" -std=c11 "${SANITIZER_FLAGS[@]}" -I. -I"$SYNOD_BIN/include" -o "$ENSEMBLE_DIR/read_txn" tests/system/namespace/programs/read_txn.c \
	"$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
"$SYNOD_BIN/synod" -q put -p /app/a value
"$SYNOD_BIN/synod" -q put /secret hidden
ensemble_user ann read /app
[[ $(as_user ann "$ENSEMBLE_DIR/read_txn") == "UNSUPPORTED: the member is too old"* ]]

member_stop a
member_start a
ensemble_agrees 60
[ "$(SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]} as_user ann "$ENSEMBLE_DIR/read_txn")" = "NOT_FOUND DENIED value a" ]
