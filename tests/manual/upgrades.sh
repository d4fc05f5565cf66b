# Runs the code blocks of docs/operating/upgrades.md; see harness.sh.
# shellcheck shell=bash

# The members restart with the same version; tests/system/upgrade and tests/system/lifecycle cover the releases.
deploy
synod -q put /kept value

run 'Before you upgrade'
synod -q backup --verify before-upgrade.db
run 'Before you upgrade'
run_on 'a b c' 'Rolling upgrade'
run 'Rolling upgrade'
printed '^feature level [0-9]+ is held'
expect '^value$' synod get /kept

# It refuses until the restarted members have connected to each other.
eventually try Finalizing 1
printed '^feature level [0-9]+ is not held'
synod -q upgrade hold
run 'Rolling back'
printed '^feature level [0-9]+ is not held'

# The table of feature levels ends with the current one.
grep -A 1 "^| $(synod --json upgrade | jq .level) | " "$TOP/docs/operating/upgrades.md" | tail -n 1 | grep -qx ''
