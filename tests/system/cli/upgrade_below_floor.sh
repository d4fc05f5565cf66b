#!/usr/bin/env bash
# `synod upgrade`, `status` and `doctor` describe an ensemble that holds a level below 8, and their advice works.
# test: suite=nightly needs=releases
set -euo pipefail
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/system/upgrade/data/three_members.sh
. tests/system/upgrade/data/three_members.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"

old=${RELEASED_BIN[$LATEST_RELEASE]} out=$ENSEMBLE_DIR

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
expect 'level 1 is too old for this version, which raises it to 8 as soon as it leads; the hold then applies to that level' status
expect '^ *start this version on all members' doctor -q
member_stop a

echo "a member of this version beside a leader of the latest release"
unpack_ensemble tests/data/ensembles/0.9.0-level-7-held.tar.xz
SYNOD_BIN=$old start_members a b
until_true "$old/synod" put /beside value
start_members c
expect 'level 7 is too old for this version' upgrade
expect '^c: the member serves nothing' status
expect "upgrade release. with the command of $LATEST_RELEASE" doctor -q
for action in hold finalize release; do
	exits 4 synod upgrade $action 2>"$out/said"
	has "$out/said" 'too old for this version of the command' || fail "$action: $(cat "$out/said")"
done
levels_are 7 a b || fail "a refused command has raised the level"
"$old/synod" -q upgrade release
until_true levels_are 8 a b c
synod status --wait 60 >/dev/null
synod --json upgrade hold | jq -e '.level == 8 and .held and .blockers == "a is too old, b is too old"'
for name in a b c; do member_stop "$name"; done

echo "this version keeps a hold of level 0, whose node has another path"
unpack_ensemble tests/data/ensembles/0.1.0-level-0-held.tar.xz
start_members a b c
synod status --wait 60 >/dev/null
synod --json upgrade | jq -e '.level == 8 and .held'
expect "level 8 is held; every member supports level $CURRENT_LEVEL" status
synod --json --timeout 60 upgrade finalize | jq -e ".level == $CURRENT_LEVEL and .held == false"
exits 3 synod stat /synod-upgrade-hold 2>/dev/null
