#!/usr/bin/env bash
# `synod upgrade`, `status` and `doctor` describe an ensemble that holds a level below 7, and their advice works.
# test: needs=releases
set -euo pipefail
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/system/upgrade/data/three_members.sh
. tests/system/upgrade/data/three_members.sh
released_build 0.9.0 || skip "the git history does not contain 0.9.0"

old=${RELEASED_BIN[0.9.0]} out=$ENSEMBLE_DIR

# says PATTERN ARGUMENT...: whatever the exit code.
says() {
	synod "${@:2}" >"$out/said" 2>&1 || true
	has "$out/said" "$1"
}

expect() {
	(until_true says "$@") || fail "synod ${*:2} does not say '$1': $(cat "$out/said")"
}

echo "a member of this version alone"
unpack_ensemble tests/data/ensembles/0.9.0-level-1-held.tar.xz
start_members a
expect 'level 1 rises to 7 as soon as this version leads; the hold then applies to that level' status
expect '^ *run this version on a majority of the members' doctor -q
member_stop a

echo "a member of this version beside a leader of 0.9.0"
unpack_ensemble tests/data/ensembles/0.9.0-level-1-held.tar.xz
SYNOD_BIN=$old start_members a b
until_true "$old/synod" put /beside value
start_members c
expect 'level 1 is held; every member supports level 7' upgrade
expect '^c: the member serves nothing' status
expect 'upgrade finalize., or upgrade the leader too' doctor -q
exits 4 synod upgrade hold 2>"$out/said"
has "$out/said" 'below 7 cannot be held' || fail "hold: $(cat "$out/said")"
synod --json -e "${MEMBER_CLIENTS[c]}" upgrade finalize | jq -e '.level == 7 and .held == false'
synod status --wait 60 >/dev/null
synod --json upgrade hold | jq -e '.level == 7 and .held and .blockers == "a is too old, b is too old"'
for name in a b c; do member_stop "$name"; done

echo "0.9.0 with a hold of level 0, whose node has another path"
unpack_ensemble tests/data/ensembles/0.1.0-level-0-held.tar.xz
SYNOD_BIN=$old start_members a b c
expect 'level 0 is held; every member supports level 7' upgrade
synod --json upgrade finalize | jq -e '.level == 7 and .held == false'
for name in a b c; do member_stop "$name"; done

echo "this version keeps that hold at level 7"
unpack_ensemble tests/data/ensembles/0.1.0-level-0-held.tar.xz
start_members a b c
synod status --wait 60 >/dev/null
synod --json upgrade | jq -e '.level == 7 and .held'
expect "level 7 is held; every member supports level $CURRENT_LEVEL" status
synod --json --timeout 60 upgrade finalize | jq -e ".level == $CURRENT_LEVEL and .held == false"
exits 3 synod stat /synod-upgrade-hold 2>/dev/null
