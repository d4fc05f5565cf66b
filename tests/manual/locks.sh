# Runs the code blocks of docs/using/locks.md and jobs.md; see harness.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the page's blocks set variables

start_single_member

run 'Running a command under a lock'
printed '^holding /locks/report with token [1-9]'

run 'Timeouts and try-lock'
eventually prints 'nightly report' synod locks /locks/report
run 'Timeouts and try-lock'
printed '^exit status 4$'
run 'Listing holders and waiters'
printed 'nightly report'
exits 143 wait "$holder"

open_page jobs
# Three hosts start together, and the first attempt fails.  A fourth host is late.
run 'Running a job once per period' 's/date -u/& -r today/'
touch today
printf '%s\n' '#!/bin/sh' 'echo ran >>runs' '! mkdir failed-once 2>/dev/null' >nightly.sh
chmod +x nightly.sh
hosts=()
for _ in 1 2 3; do
	{ ./once-a-day ./nightly.sh || echo failed >>failures; } &
	hosts+=($!)
done
wait "${hosts[@]}"
run 'Running a job once per period'
expect '^2 ' wc -l runs
expect '^1 ' wc -l failures
touch -d '48 hours' today
again 'Running a job once per period' 2
expect '^3 ' wc -l runs
check_all_used

open_page locks
run 'Shared locks and semaphores'
printed readers
printed builds

run 'Locking a node that has a value'
expect '^paid$' synod get /orders/17

run 'Fencing tokens'
run 'Fencing tokens'
printed '^exit status 6$'
expect '^done$' synod get /report
