#!/usr/bin/env bash
# A read-only transaction of the C library needs no session, and each of its reads succeeds or fails on its own.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
"${CC:-cc}" -std=c23 "${SANITIZER_FLAGS[@]}" -I. -I"$SYNOD_BIN/include" -o "$ENSEMBLE_DIR/read_txn" tests/system/namespace/programs/read_txn.c \
	"$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
"$SYNOD_BIN/synod" -q put -p /app/a value
"$SYNOD_BIN/synod" -q put /secret hidden
ensemble_user ann read /app
[ "$(as_user ann "$ENSEMBLE_DIR/read_txn")" = "NOT_FOUND DENIED value a" ]
