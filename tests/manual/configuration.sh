# Runs the code blocks of docs/using/configuration.md; see harness.sh.
# shellcheck shell=bash

start_single_member

run 'Storing and reading values'
printed '^/app/db/port .*5432'
run Compare-and-swap
printed '^exit status 4$'
expect '^5433$' synod get /app/db/port
run 'Changing several values atomically'
expect '^6432$' synod get /app/db/port

run 'Watching for changes'
eventually grep '"workers": 16' pool.json
# Replay a deletion through the same command, in the foreground.
revision=$(synod --json delete /app/pool | grep -o '"revision":[0-9]*' | cut -d: -f2)
again 'Watching for changes' 1 "s/--initial/--from $revision -n 1/; s/ &\$//; /^watch=/,\$d"
grep -q '"workers": 16' pool.json
synod -q put /app/pool '{}'
run 'Watching for changes'
run 'Viewing the change history'
printed 'modified .*/app/db/host .*db2'

run 'Values that expire'
expect '^ttl_ms: *3600000' synod stat /app/banner
exits 3 synod get /app/debug
run 'Values that expire'
expect '^kind: *persistent' synod stat /app/banner
run 'Values that expire'
expect 'container_linger_ms .*60000' synod settings
run 'Read consistency'
printed '^db2.example.org'
run 'Importing and exporting files'
expect '^6432$' synod get /staging/db/port
run 'Synchronizing a directory'
printed '^  [+]db2'
printed '^status 1$'
expect '^db2$' synod get /shop/db/host
