#!/usr/bin/env bash
# synod.hpp against a real member, with g++ and clang++: they evaluate arguments in different orders.
set -eu
: "${SYNOD_BIN:?names the directory of libsynod.so}"
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

compilers=(g++)
# A program has one sanitizer runtime, which must be that of the library's compiler.
if is_sanitized; then
	compilers=("${CXX:-c++}")
elif have_tool clang++-22 clang-22; then
	compilers+=(clang++-22)
fi

ensemble_start a
ensemble_user stranger
credentials=$(as_user stranger printenv SYNOD_CREDENTIALS)
program=$ENSEMBLE_DIR/program

for compiler in "${compilers[@]}"; do
	"$compiler" -std=c++23 -Wall -Wextra -Wshadow -Wpedantic -Werror "${SANITIZER_FLAGS[@]}" -pthread \
		-I"$SYNOD_BIN/include" -o "$program" tests/system/library/programs/cplusplus_api.cc \
		"$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
	"$program" "$credentials" "${MEMBER_PID[a]}" 2>"$program.err" || { cat "$program.err"; exit 1; }
	grep -qx 'synod: unhandled exception in a callback: from a callback' "$program.err"
	grep -qx 'synod: unhandled exception in a callback: from a handler' "$program.err"
	"$SYNOD_BIN/synod" delete -r /services -q
	echo "$compiler: passed"
done
