#!/usr/bin/env bash
# The only member in a crash loop: retries, and a recovery that keeps the writes after the skipped ones.
# test: suite=nightly needs=crashing-server
set -eux
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/crash_loop.sh
. tests/support/crash_loop.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
synod user add bob --file <(echo 'correct horse')
synod put /poison ''
member_stop a
mkdir "$out/early"
cp "$out"/a/namespace.db* "$out/early"
member_start a
ensemble_agrees 60

# Every restart of a paused member is one more attempt, as after adding memory.
crash_with KILL a
spawn first put /poison/first one --timeout 170
until_true supervise are_paused 1
first=$SLOT
kill_own KILL "$pid"
have_crashed 2 a
SYNOD_USER=bob SYNOD_PASSWORD='correct horse' until_true are_paused 1
! synod stat / --consistency local --timeout 1 || fail "a paused member served a read"
exits 7 synod status
crash_with KILL a
until_true supervise are_paused 1
have_crashed 1 a
has "$out/status" 'crashes=3'
member_stop a
CRASH_KINDS=()
crashing_start a
until_true has_value a /poison/first one
synod put /between kept

# A new binary tries at once, although the member has not paused yet.
crash_with ABRT a
spawn second put /poison/second two --timeout 170
until_true supervise have_crashed 1 a
ends 134 "${MEMBER_PID[a]}"
member_start a
until_true has_value a /poison/second two
synod put /after kept

# With the early database, the journal has both commands, and acknowledged writes after each.
member_stop a
rm "$out"/a/namespace.db*
cp "$out"/early/* "$out/a"
crashing_start a
until_true supervise are_paused 1
has "$out/status" "slot $first: .* applied_before=yes"
member_stop a
recover a 137 'HAS APPLIED IT BEFORE' --yes --skip-slot "$first"
recover a 0 'A process died while applying slot' -n --skip-slot "$first"
second=$(sed -n 's/^A process died while applying slot \([0-9]*\) .*/\1/p' "$out/recovery")
recover a 2 'not a slot number' --skip-slot "$first,$second"
recover a 0 'new ensemble of one' --yes --skip-slot "$first" --skip-slot "$second"
crashing_start a
ensemble_agrees 60
[ "$(synod get /between) $(synod get /after)" = 'kept kept' ]
[ -z "$(synod ls /poison)" ]

# The crash comes only when the command's changes are committed.
crash_with COMMIT a
spawn third put /poison/third three --timeout 170
until_true supervise are_paused 1
kill_own KILL "$pid"
has "$out/status" 'operation=PUT user=admin crashes=2 applied_before=yes'
member_stop a
member_start a
until_true has_value a /poison/third three

# After two kills during a harmless command, the member resumes by itself.
crash_with KILL a
spawn fourth put /poison/fourth four --timeout 170
until_true supervise have_crashed 1 a
ends 137 "${MEMBER_PID[a]}"
CRASH_KINDS=()
crashing_start a
until_true has_value a /poison/fourth four
kill_own KILL "$pid"
has "$out/a.log" 'crashes=2; .* trying again in 5 s'

exits 2 "$SYNOD_BIN/synodd" -n --data "$out/a" --skip-slot 1
