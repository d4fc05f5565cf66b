#!/usr/bin/env bash
# Programs of the first release, with the members of today: once with its headers and its libsynod.so.0, as
# they were compiled then, and once from the same sources with today's headers and library.  Both do all
# that tests/system/library/examples.sh asks of today's.  So do the examples, the library and the command of 0.3.0.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
: "${SYNOD_BIN:?names the directory of synodd, synod and libsynod.so}" "${CC:=cc}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it tests source and binary compatibility; examples.sh runs the examples under sanitizers"
released_build || skip "the git history does not contain 0.1.0"
released_build 0.3.0 || skip "the git history does not contain 0.3.0"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# stage NAME VERSION LIBRARY [COMMAND]: the examples of VERSION with LIBRARY and the headers beside it.
stage() {
	local bin=$work/$1 library=$3 source name
	mkdir "$bin"
	git archive "${RELEASED_COMMITS[$2]}" examples | tar -x -C "$bin"
	ln -s "$SYNOD_BIN/synodd" "${4:-$SYNOD_BIN/synod}" "$SYNOD_BIN/libsynod.so.1" "$bin"
	for source in "$bin"/examples/*.c; do
		name=${source##*/}
		"$CC" -std=c11 -D_GNU_SOURCE -Wall -Wextra -Werror -pthread -I"${library%/*}/include" \
			-o "$bin/examples/${name%.c}" "$source" "$library" -Wl,-rpath,"${library%/*}"
	done
	ldd "$bin/examples/quickstart" | grep -q "${library%/*}/libsynod.so" || { echo "$1: another library"; exit 1; }
	# The library of 0.1.0 has no TLS.
	SYNOD_BIN=$bin ENSEMBLE_SECURE=no bash tests/system/library/examples.sh
}

stage compiled 0.1.0 "$RELEASED/libsynod.so.0" >"$work/compiled.out" 2>&1 &
compiled=$!
stage sources 0.1.0 "$SYNOD_BIN/libsynod.so.1" >"$work/sources.out" 2>&1 &
sources=$!
stage previous 0.3.0 "$RELEASED_0_3/libsynod.so.1" "$RELEASED_0_3/synod" >"$work/previous.out" 2>&1 &
previous=$!
status=0
wait "$previous" || { status=1; echo "the programs of 0.3.0:"; cat "$work/previous.out"; }
wait "$compiled" || { status=1; echo "compiled with the released library:"; cat "$work/compiled.out"; }
wait "$sources" || { status=1; echo "compiled anew:"; cat "$work/sources.out"; }
[ "$status" != 0 ] || echo "the released programs do all they did, compiled then and compiled now"
exit "$status"
