# Runs the code blocks of docs/reference/limits.md; see harness.sh.
# shellcheck shell=bash

start_single_member

run 'Client limits'
expect 'requests=1000' synod get /synod/access/limits/ann

run Quotas
printed '^/teams/web .*10,?000'
run Quotas
exits 1 prints /teams/web synod quota
