#!/usr/bin/env bash
# A program that uses one of everything, under valgrind: no error, and no memory left behind.
# test: omit=coverage
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
: "${SYNOD_BIN:?names the directory of libsynod.so}" "${CC:=cc}"
need_tool valgrind
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # with TLS, OpenSSL's process-wide tables would still be allocated at exit
! is_sanitized || skip "valgrind cannot run a program that was built with AddressSanitizer"
mkdir -p "$SYNOD_BIN/programs"
program=$SYNOD_BIN/programs/everything
"$CC" -std=c23 -D_GNU_SOURCE -Wall -Wextra -Werror -g -I. -I"$SYNOD_BIN/include" -o "$program" \
	tests/system/library/programs/everything.c "$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
ensemble_start a b c
SYNOD_ENDPOINTS=$ENDPOINTS valgrind --quiet --leak-check=full --show-leak-kinds=all --errors-for-leak-kinds=all \
	--error-exitcode=9 "$program"
