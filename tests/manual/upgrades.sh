# Runs the code blocks of docs/upgrades.md; see harness.sh.
# shellcheck shell=bash

# The members restart with the same version; tests/system/upgrade.sh covers the older releases.
deploy
synod -q put /kept value

run 'Before you upgrade'
synod -q backup --verify before-upgrade.db
run_on 'a b c' 'Before you upgrade'
run_on 'a b c' 'Rolling upgrade'
# `synod status` fails during an election, and shows no version for a member that is silent for 2 s.
shows_version() {
	try 'Rolling upgrade' 2 && grep -E '^c synod [0-9.]+ level [0-9]+$' "$OUTPUT"
}
eventually shows_version
expect '^value$' synod get /kept

# The table of feature levels ends with the current one.
grep -A 1 "^| $(sed -n 's/^c .* level //p' "$OUTPUT") | " "$TOP/docs/upgrades.md" | tail -n 1 | grep -qx ''
