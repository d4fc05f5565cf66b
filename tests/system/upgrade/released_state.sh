#!/usr/bin/env bash
# At the feature level of each release, this version and that release compute the same responses, changes and state
# hashes from the same log.  Otherwise the members would diverge during an upgrade.
# test: subject=namespace needs=replay omit=coverage
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/replay/released.sh
. tests/replay/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it starts no member, and links with the archives of a build without sanitizers"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# compare VERSION SEED
compare() {
	local level=${RELEASED_LEVEL[$1]}
	"$B/replay/commands" "$2" 8000 "$level" >"$work/log"
	"$work/$1" <"$work/log" >"$work/expected"
	"$B/replay/apply" <"$work/log" >"$work/found"
	[ "$(wc -l <"$work/expected")" = 8000 ] || fail "$1, seed $2: the release stops"
	diff "$work/expected" "$work/found" >"$work/difference" || {
		grep -m 1 '^<' "$work/difference"
		grep -m 1 '^>' "$work/difference"
		fail "$1, seed $2: the first difference is above (> is this version)"
	}
	# Later levels refuse more of the generated commands, for example through ACLs.
	[ "$(grep -c ' OK ' "$work/found")" -gt $((level == 0 ? 2000 : 1000)) ] || fail "$1, seed $2: too few commands succeed"
}

for version in $(tested_releases "${RELEASED_VERSIONS[@]}"); do
	released_build "$version" || skip "the git history does not contain $version"
	build_released_apply "$version" "$work/$version"
	# tests/property/released.sh also compares the levels from 2 on, so they need fewer seeds.
	seeds=({1..8})
	[ "${RELEASED_LEVEL[$version]}" -lt 2 ] || seeds=({9..12})
	for seed in "${seeds[@]}"; do compare "$version" "$seed"; done
	echo "$version: the same responses, changes and state hashes"
done
