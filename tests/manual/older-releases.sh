# Runs the code blocks of docs/operating/older-releases.md; see harness.sh.
# shellcheck shell=bash

# The members restart with the same version; tests/system/upgrade and tests/system/lifecycle cover the releases.
deploy
synod -q put /kept value

run_on 'a b c' Procedure
copy=machines/a/var/lib/synod-before-upgrade.tar.gz
tar -tzf "$copy" ./namespace.db >/dev/null
expect '^600$' stat -c %a "$copy"
run_on 'a b c' Procedure
run Procedure
synod -q backup --verify after-upgrade.db
expect '^value$' synod get /kept
