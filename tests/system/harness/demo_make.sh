#!/usr/bin/env bash
# `make demo` and `make example-LANGUAGE` print as they run, and do not wait for processes that they leave running.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh

place=$(realpath "$(mktemp -d)")
trap 'xargs kill <"$place/pids" || true; rm -rf "$place"' EXIT
failure_context() { cat "$place/out"; }

# Q precedes each recipe, so this program runs in its place.
cat >"$place/recipe" <<'END'
#!/bin/sh
cd "$(dirname "$0")"
sleep 600 >/dev/null 2>&1 &
echo $! >>pids
echo started
grep -qx started out
END
chmod +x "$place/recipe"

user_make() {
	timeout 60 env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS make -j2 -o deps-demo -o programs -o shared-library \
		"Q=$place/recipe " "$@" >"$place/out" 2>&1
}

for target in demo example-python; do
	user_make "$target" || fail "make $target held its output back, or did not return"
done
user_make --dry-run demo
! grep -qx started "$place/out" || fail "a dry run started the demo"
