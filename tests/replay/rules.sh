#!/usr/bin/env bash
# The stored journals protect each rule that the state machine asks for: they give other results if the rule applies
# one level too early, and, once its level is released, if it does not apply.
# test: subject=namespace needs=forced-rules omit=asan,coverage
set -eu
: "${B:?names the build directory}"
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# replays LEVEL [VARIABLE=RULE]: true if the scenarios of LEVEL give the stored results.  See force.h.
replays() {
	env "${@:2}" "$B/replay/apply-forced" <"$work/level-$1/scenarios.journal" | cmp -s - "$work/level-$1/scenarios.results"
}

for archive in tests/data/journals/level-*.tar.gz; do
	name=$(basename "$archive" .tar.gz)
	tar -xzf "$archive" -C "$work" --one-top-level="$name" ./scenarios.{journal,results}
	replays "${name#level-}" || fail "$archive gives other results although no rule is forced"
done

protected=0 unprotected=()
while read -r rule level; do
	grep -rqw --include='*.[ch]' "$rule" server/namespace shared/protocol/*.c || continue
	[ -d "$work/level-$((level - 1))" ] || fail "tests/data/journals lacks level $((level - 1))"
	if replays $((level - 1)) "FORCE_ON=$rule"; then
		unprotected+=("$rule at level $((level - 1))")
	elif [ -d "$work/level-$level" ] && replays "$level" "FORCE_OFF=$rule"; then
		unprotected+=("$rule at level $level")
	else
		protected=$((protected + 1))
	fi
done < <(sed -n 's/^[A-Z_]*RULE(\([A-Z0-9_]*\), *\([0-9]*\),.*/RULE_\1 \2/p' shared/protocol/levels.def)

for each in "${unprotected[@]}"; do echo "no stored journal protects $each"; done
[ "${#unprotected[@]}" = 0 ] || fail "add scenarios as tests/data/journals/README.md describes, or delete gates that cannot change a replay"
[ "$protected" -gt 0 ] || fail "found no rule in levels.def"
echo "the stored journals protect $protected rules"
