# Runs the code blocks of docs/using/locks.md; see harness.sh.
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

run 'Shared locks and semaphores'
printed readers
printed builds

run 'Locking a node that has a value'
expect '^paid$' synod get /orders/17

run 'Fencing tokens'
run 'Fencing tokens'
printed '^exit status 6$'
expect '^done$' synod get /report

synod -q delete /report
build 'Locks in C'
./program
expect '^done$' synod get /report
