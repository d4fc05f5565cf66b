#!/usr/bin/env bash
# The examples of the latest release pass tests/system/library/examples.sh in mixtures of headers, libraries, commands and
# members of that release and of this version.
# test: subject=library needs=releases
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
: "${SYNOD_BIN:?names the directory of synodd, synod and libsynod.so}" "${CC:=cc}" "${CXX:=c++}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
need_tool "$CXX" g++
! is_sanitized || skip "it tests source and binary compatibility; examples.sh runs the examples under sanitizers"
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT
declare -A mixtures=()

# run_examples NAME HEADERS CLIENT SERVER: the last three are build directories.  The examples of the release are
# compiled and linked with HEADERS, and run with the library and the command of CLIENT.
run_examples() {
	local bin=$work/$1 headers=$2 client=$3 server=$4 source name compiler
	mkdir -p "$bin/examples"
	# This libsynod.so.1 is for today's Python module.
	ln -s "$server/synodd" "$client/synod" "$SYNOD_BIN/libsynod.so.1" "$bin"
	for source in "$RELEASES/$LATEST_RELEASE"/examples/{c/*.c,cpp/workers.cc}; do
		name=${source##*/} compiler=("$CC" -std=c11)
		[[ $name == *.c ]] || compiler=("$CXX" -std=c++17)
		"${compiler[@]}" -D_GNU_SOURCE -Wall -Wextra -Werror -pthread -I"$headers/include" \
			-o "$bin/examples/${name%.*}" "$source" "$headers/libsynod.so" -Wl,-rpath,"$client"
	done
	ldd "$bin/examples/quickstart" | grep -q "$client/libsynod.so" || fail "the examples load another library"
	SYNOD_BIN=$bin bash tests/system/library/examples.sh
}

start_mixture() {
	run_examples "$@" >"$work/$1.out" 2>&1 &
	mixtures[$1]=$!
}

latest=${RELEASED_BIN[$LATEST_RELEASE]}
start_mixture released-clients "$latest" "$latest" "$SYNOD_BIN"
start_mixture released-sources "$SYNOD_BIN" "$SYNOD_BIN" "$SYNOD_BIN"
# Only the client package is upgraded: compiled programs load today's library, which talks to the release's members.
start_mixture released-binaries-and-members "$latest" "$SYNOD_BIN" "$latest"

status=0
for name in "${!mixtures[@]}"; do
	if wait "${mixtures[$name]}"; then
		echo "$name: passed"
	else
		status=1
		echo "$name: failed"
		cat "$work/$name.out"
	fi
done
exit "$status"
