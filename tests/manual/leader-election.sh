# Runs the code blocks of docs/using/leader-election.md; see harness.sh.
# shellcheck shell=bash

start_single_member

leader_is() {
	prints "$1" synod leader /leaders/cron
}

run 'Running a command on the leader only'
eventually leader_is host-1
run 'Running a command on the leader only'
eventually prints host-2 synod locks /leaders/cron
run 'Finding the current leader'
printed host-1
leader_is host-1

run Failover
eventually leader_is host-2
run Failover

run 'Preventing writes by a former leader'
expect . synod get /cron/last-run
