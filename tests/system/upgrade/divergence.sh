#!/usr/bin/env bash
# One member's state diverges: first beside members of the latest release, then without a majority.
# test: subject=ensemble needs=crashing-server,releases
set -eux
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/crash_loop.sh
. tests/support/crash_loop.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"

SYNOD_BIN=${RELEASED_BIN[$LATEST_RELEASE]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
synod put /poison ''

# Member a leads, and stores wrong values below /poison.
diverge() {
	crash_with DIVERGE a
	ensemble_agrees 60
	until_true eval 'synod member transfer a; ensemble_elects a'
}

# is_outvoted_and_rebuilds PATH
is_outvoted_and_rebuilds() {
	until_true test -e "$out/a/namespace.db.diverged"
	ends 1 "${MEMBER_PID[a]}"
	has "$out/a.log" 'stopping: state hash mismatch with a majority'
	synod put /after "$1"
	member_start a
	until_true synod -e "${MEMBER_CLIENTS[a]}" stat "$1" --consistency local
	has_value a "$1" right
	ensemble_agrees 60
	cat "$out"/a/namespace.db.diverged* | grep -ac 'a wrong value'
	rm "$out"/a/namespace.db.diverged*
}

# mismatches_are COUNT NAME...
mismatches_are() {
	local name
	for name in "${@:2}"; do
		member_curl "$name" admin /metrics | grep -x "synod_state_hash_mismatches $1" || return
	done
}

# Without c, no majority can stop a while the wrong value is still in its write buffer.
diverge
member_stop c
synod put /poison/mixed right
until_true grep -a -q 'a wrong value' "$out"/a/namespace.db{,-wal}
SYNOD_BIN=${RELEASED_BIN[$LATEST_RELEASE]} member_start c
is_outvoted_and_rebuilds /poison/mixed

for name in b c; do
	member_stop "$name"
	member_start "$name"
done
diverge
member_stop c
synod put /poison/undecided right
until_true mismatches_are 1 a b
exits 1 synod doctor >"$out/doctor"
has "$out/doctor" 'state hash mismatch with a: no majority'
has "$out/doctor" 'start all voters'

# The dispute outlasts an absence and a restart, and the third voter decides.
member_stop a
member_kill b
member_start b
until_true mismatches_are 1 b
member_start a
until_true mismatches_are 1 a b
member_start c
is_outvoted_and_rebuilds /poison/undecided
until_true mismatches_are 0 a b c
