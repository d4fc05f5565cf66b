#!/usr/bin/env bash
# This build stores and shows service records exactly as the latest release does.  One member of each build gets the same
# generated records and edits, and the transcripts of all writes and all views are compared.
# record_comparison/differences.py lists the intended differences.
#
#     SEED=1 ROUNDS=4       the first seed, and the number of seeds; each round is independent of the others
#     TRANSCRIPTS=FOLDER    keep the transcripts there, and reuse the release's until the test's own files change
# test: suite=nightly subject=discovery,consul needs=releases
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ip iproute2
need_namespaces --net
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build "$LATEST_RELEASE" || skip "the git history lacks release $LATEST_RELEASE"

here=tests/system/upgrade/record_comparison
export SEED=${SEED:-1} ROUNDS=${ROUNDS:-4}
out=${TRANSCRIPTS:-$(mktemp -d)}
[ -n "${TRANSCRIPTS:-}" ] || trap 'rm -rf "$out"' EXIT
mkdir -p "$out"
released=$out/$LATEST_RELEASE-$SEED-$ROUNDS-$(cat "$here"/*.* | cksum | cut -d ' ' -f 1).jsonl

# transcribe BUILD_DIRECTORY FILE: each build has its own network, so that both use the same addresses.
transcribe() {
	SYNOD_BIN=$1 SYNOD_SETUP_CLI='' unshare --net bash "$here/transcribe.sh" "$2.part" && mv "$2.part" "$2"
}

[ -e "$released" ] || transcribe "${RELEASED_BIN[$LATEST_RELEASE]}" "$released" &
status=0
transcribe "$SYNOD_BIN" "$out/current.jsonl" || status=$?
wait $!
[ "$status" = 0 ]
python3 -B "$here/compare.py" "$released" "$out/current.jsonl"
