# Runs the code blocks of docs/operating/backup.md and recovery.md; see harness.sh.
# shellcheck shell=bash

deploy
synod -q put -p /app/setting before

run 'Taking a backup'
run 'Taking a backup'
on a run 'Scheduled backups'
printed '^synod-.*\.db$'
run 'Scheduled backups'
printed '^verified: '
run 'Verifying a backup'
synod -q delete -r /app
run 'Undoing a mistaken delete'
printed '^create +/app/setting$'
exits 3 synod get /app/setting
run 'Undoing a mistaken delete'
expect '^before$' synod get /app/setting
synod -q put /app/setting after

open_page recovery
run 'Inspecting a backup'
printed '^/app/setting\|0\|before$'
run 'Making a rehearsal copy'
copy=$!
expect '^before$' synod --credentials rehearsal/admin/credentials get /app/setting
synod -q --credentials rehearsal/admin/credentials put /app/setting rehearsed
exits 1 prints '10\.0\.0\.[123]' synod --credentials rehearsal/admin/credentials member list
expect '^after$' synod get /app/setting
kill "$copy"
wait "$copy"

open_page backup
run_on 'a b c' 'Restoring a backup'
run_on 'a b c' 'Restoring a backup'
on b run 'Restoring a backup'
expect '^before$' synod get /app/setting
expect '^revision [0-9]{16} ' synod put /app/setting restored
synod status --wait 60 >"$OUTPUT"
check_all_used

open_page recovery
member_kill b
member_kill c
on a run 'Recovering from the loss of a majority'
on a run 'Recovering from the loss of a majority'
on a run 'Recovering from the loss of a majority'
expect '^restored$' synod get /app/setting
synod -q put /app/setting recovered
[ -d machines/a/var/lib/synod/before-recovery ]
