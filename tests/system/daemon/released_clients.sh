#!/usr/bin/env bash
# A member refuses the command and the library of 0.7.0, and says what to do.  Those of the latest release work.
# test: suite=nightly subject=cli,library
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.7.0 || skip "the git history does not contain 0.7.0"
released_build "$LATEST_RELEASE"

# put_with_command VERSION
put_with_command() {
	"${RELEASED_BIN[$1]}/synod" --timeout 60 put "/command-$1" value
}

# put_with_library VERSION
put_with_library() {
	SYNOD_LIBRARY=${RELEASED_BIN[$1]}/libsynod.so.1 PYTHONPATH=$RELEASES/$1/client/python python3 -B -c "import synod
with synod.Client(timeout=60) as client: client.put('/library-$1', 'value')"
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
advice='libsynod 0.7 is too old: upgrade it to 0.9.0 or later'
failure_context() { cat "$ENSEMBLE_DIR/said"; }

for client in command library; do
	! "put_with_$client" 0.7.0 >"$ENSEMBLE_DIR/said" 2>&1 || fail "the $client of 0.7.0 is served"
	grep "$advice" "$ENSEMBLE_DIR/said" || fail "the $client of 0.7.0 does not show the member's advice"
	exits 3 synod stat "/$client-0.7.0"

	"put_with_$client" "$LATEST_RELEASE"
	[ "$(synod get "/$client-$LATEST_RELEASE")" = value ]
done
until_true has "$ENSEMBLE_DIR/a.log" "$advice"
