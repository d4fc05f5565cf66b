#!/usr/bin/env bash
# A backup that 0.2.0 wrote of a secured ensemble with a live session, which 0.2.0 itself could not restore.
set -eu
ENSEMBLE_SECURE=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

released_build 0.2.0 || skip "the git history does not contain 0.2.0"
current=$SYNOD_BIN
SYNOD_BIN=${RELEASED_BIN[0.2.0]}
ensemble_start a
out=$ENSEMBLE_DIR/out
mkdir "$out"
spawned=()
trap 'kill_own TERM "${spawned[@]}"; ensemble_cleanup' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS

head -c 100000 /dev/urandom >"$out/large"
synod -q put /large --file "$out/large"
lease=$(synod lease grant 600)
synod -q put --lease "$lease" /leased x
spawn holder lock /locks/held -- sleep 600
spawned+=("$pid")
until_true synod stat /locks/held/0000000000
synod -q backup "$out/backup"
token=$(synod lock /locks/counter -- printenv SYNOD_LOCK_TOKEN)
member_kill a
rm -r "$ENSEMBLE_DIR/a"

SYNOD_BIN=$current
synod -q backup --verify "$out/backup"
member_start a --restore "$out/backup"
ensemble_serves a || fail "not restored: $(tail -n 5 "$ENSEMBLE_DIR/a.log")"
synod get /large | head -c 100000 | cmp - "$out/large"
synod -q lease show "$lease" >/dev/null
[ -z "$(synod ls /locks/held)" ] || fail "an old session still holds its lock"
[ "$(synod lock /locks/counter -- printenv SYNOD_LOCK_TOKEN)" -gt "$token" ] || fail "fencing tokens went back"
echo "a backup of 0.2.0 is restored"
