#!/usr/bin/env bash
# A project that carries Synod as a git dependency, built as docs/using/libraries.md says: its commands are run as they
# stand there, only from this repository.
set -eu
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
SYNOD_BIN=${BUILD:-$PWD/build}/release # with a member to talk to
unset MAKEFLAGS MAKELEVEL MFLAGS BUILD
export CFLAGS="${CFLAGS:-} -O0 -U_FORTIFY_SOURCE" # the main build has already compiled these sources with optimization
url=file://$PWD
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

git rev-parse HEAD >/dev/null 2>&1 || {
	echo "from git: skipped: this is no git repository"
	exit 0
}

# documented LANGUAGE: the example in docs/using/libraries.md.
documented() {
	sed -n '/^## Building the library with your project/,/^## /p' docs/using/libraries.md |
		sed -n "/^\`\`\`$1/,/^\`\`\`/p" | sed -e '/^```/d' -e "s|https://[^ ]*\.git|$url|"
}

quietly() {
	"$@" >"$place/log" 2>&1 || {
		cat "$place/log"
		exit 1
	}
}

documented sh >"$place/build.sh"
documented cmake >"$place/CMakeLists.txt"
[ "$(grep -c "$url" "$place/build.sh" "$place/CMakeLists.txt" | grep -c ':1$')" = 2 ]
cp examples/c/quickstart.c "$place/program.c"
cd "$place"
quietly bash -eu build.sh
programs=(./program)
if have_tool cmake; then
	# The clone that there is already does for this one, too.
	quietly cmake -S . -B cmake "-DFETCHCONTENT_SOURCE_DIR_SYNOD=$place/synod"
	quietly cmake --build cmake
	programs+=(cmake/program)
fi

# Nothing of the server was built for that, nor installed.
if [ -e synod/build/release/obj/server ] || [ -e deps/bin ] || [ -e deps/sbin ]; then
	echo "install-library makes more than the library"
	exit 1
fi

# shellcheck source=tests/support/ensemble.sh
. synod/tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the README's first member is open
ensemble_start one
trap 'ensemble_cleanup; rm -rf "$place"' EXIT
for program in "${programs[@]}"; do
	ldd "$program" | grep -q "$place/.*deps/lib/libsynod.so" || { echo "$program has another library"; exit 1; }
	"$program" "$ENDPOINTS"
done
echo "from git: passed"
