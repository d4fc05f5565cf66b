#!/usr/bin/env bash
# Programs of the first release, with the members of today: once with its headers and its libsynod.so.0, as
# they were compiled then, and once from the same sources with today's headers and library.  Both do all
# that tests/system/examples.sh asks of today's.
set -eu
: "${SYNOD_BIN:?names the directory of synodd, synod and libsynod.so}" "${CC:=cc}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it tests source and binary compatibility; examples.sh runs the examples under sanitizers"
released_build || skip "the git history does not contain 0.1.0"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT
git archive "$RELEASED_COMMIT" examples | tar -x -C "$work"

# stage NAME LIBRARY: the released programs with the headers and the library beside it.
stage() {
	local bin=$work/$1 library=$2 source name
	mkdir -p "$bin/examples"
	ln -s "$SYNOD_BIN/synodd" "$SYNOD_BIN/synod" "$SYNOD_BIN/libsynod.so.1" "$bin"
	for source in "$work"/examples/*.c; do
		name=${source##*/}
		"$CC" -std=c11 -D_GNU_SOURCE -Wall -Wextra -Werror -pthread -I"${library%/*}/include" \
			-o "$bin/examples/${name%.c}" "$source" "$library" -Wl,-rpath,"${library%/*}"
	done
	ldd "$bin/examples/quickstart" | grep -q "${library%/*}/libsynod.so" || { echo "$1: another library"; exit 1; }
	# The library of 0.1.0 has no TLS.
	SYNOD_BIN=$bin ENSEMBLE_SECURE=no bash tests/system/examples.sh
}

stage compiled "$RELEASED/libsynod.so.0" >"$work/compiled.out" 2>&1 &
compiled=$!
stage sources "$SYNOD_BIN/libsynod.so.1" >"$work/sources.out" 2>&1 &
sources=$!
status=0
wait "$compiled" || { status=1; echo "compiled with the released library:"; cat "$work/compiled.out"; }
wait "$sources" || { status=1; echo "compiled anew:"; cat "$work/sources.out"; }
[ "$status" != 0 ] || echo "the released programs do all they did, compiled then and compiled now"
exit "$status"
