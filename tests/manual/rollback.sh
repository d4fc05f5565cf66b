# Runs the code blocks of docs/using/rollback.md; see harness.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the page sets good

deploy
run '1. Keep versions'
printed '^/config .* 64.0 MiB'
run '2. Find the change'
exits 1 synod diff /config/shop --from 0s
run '2. Find the change'
printed 'modified /config/shop/db/host 1 "db-test" at .* by ann$'
printed '^created /config/shop/debug'
printed '^db1$'
run '3. Roll back'
printed '^to undo this, roll back with --to [0-9]'
expect '^db1$' synod get /config/shop/db/host
exits 3 synod get /config/shop/debug
again '2. Find the change' 2 # db1 has now occurred twice
printed '^db1$'
run 'Erasing a leaked secret'
exits 1 synod get /config/shop/db/host --at "$good"
