# Support for scripts that run against a build with sanitizers: sourced, not run.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables are for the scripts
#
#     is_sanitized                         true if SYNOD_BIN was built with AddressSanitizer
#     "${SANITIZER_FLAGS[@]}"              compiler options for a program that links with this build's library
#     "${SYNOD_PYTHON[@]}" program.py      Python that can load this build's library
#
# It also allows LD_PRELOAD shims in the programs of such a build.

: "${SYNOD_BIN:?names the directory of synodd and synod}"

is_sanitized() {
	grep -qsa __asan_init "$SYNOD_BIN/synodd"
}

SANITIZER_FLAGS=()
SYNOD_PYTHON=(python3)
if is_sanitized; then
	SANITIZER_FLAGS=("-fsanitize=address,undefined" -fno-sanitize-recover=undefined)
	# The runtime must be loaded before the interpreter starts, which does not free its memory at exit.
	# ASan looks for __cxa_throw only when it starts, and greenlet throws C++ exceptions.
	SYNOD_PYTHON=(env "LD_PRELOAD=$("${CC:-cc}" -print-file-name=libasan.so):libstdc++.so.6"
		"ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0" python3)
	# A shim that passes its calls on may come before the runtime.
	export ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0
fi
