#!/usr/bin/env bash
# Writes tests/data/journals/level-LEVEL.tar.gz with the first release of that level.  See the README there.
#
#     tests/replay/generate.sh LEVEL
set -eu
level=${1:?usage: $0 LEVEL}
: "${B:=build/release}"
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/replay/released.sh
. tests/replay/released.sh
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

for version in "${RELEASED_VERSIONS[@]}"; do
	[ "${RELEASED_LEVEL[$version]}" != "$level" ] || break
done
[ "${RELEASED_LEVEL[$version]}" = "$level" ] || fail "no release in tests/support/released.sh has level $level"
released_build "$version" || fail "the git history does not contain $version"
build_released_apply "$version" "$work/apply"

# record NAME COMMAND...
record() {
	"${@:2}" >"$work/out/$1.journal"
	"$work/apply" <"$work/out/$1.journal" >"$work/out/$1.results"
}

mkdir "$work/out"
record scenarios "$B/replay/scenarios" "$level"
record random "$B/replay/commands" 1 400 "$level"
# An ensemble rises step by step, or from any earlier level straight to a floor, which 7 was first.
for ((from = level >= 7 || level == 0 ? 0 : level - 1; from < level; from++)); do
	record "raised-from-$from" "$B/replay/scenarios" "$from" "$level"
done
tar -c --sort=name --owner=0 --group=0 --mtime=@0 -C "$work/out" . | gzip -9n >"tests/data/journals/level-$level.tar.gz"
echo "level $level: $(cat "$work"/out/*.results | wc -l) slots, with the results of $version"
