#!/usr/bin/env bash
# This version gives each slot of the stored journals the result and the state hash that the release gave it.
# test: suite=check,gate-asan subject=namespace needs=replay
set -euo pipefail
: "${B:?names the build directory}"
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

for archive in tests/data/journals/level-*.tar.gz; do
	rm -f "$work"/*
	tar -xzf "$archive" -C "$work"
	for journal in "$work"/*.journal; do
		name="$archive, ${journal##*/}"
		"$B/replay/apply" <"$journal" >"$work/found" || fail "$name: the replay stops"
		diff "${journal%.journal}.results" "$work/found" >"$work/difference" || {
			grep -m 1 '^<' "$work/difference" || true
			grep -m 1 '^>' "$work/difference" || true
			fail "$name: the first difference is above (> is this version)"
		}
		echo "$name: $(wc -l <"$work/found") slots"
	done
done
