#!/usr/bin/env bash
# Life-cycle matrix: restarts, crashes and failover.
# test: suite=nightly subject=ensemble
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

lifecycle_start
build_level_3_state

event "a rolling restart"
for name in a b c l; do
	stop_members "$name"
	start_members "$name"
	agree
done
check

event "a restart of all members at once"
stop_members a b c l
start_members a b c l
check

event "kill -9 of all members"
kill_members a b c l
start_members a b c l
check

leader=$(ensemble_leader)
event "a failover"
kill_members "$leader"
members_changed
state check
EVENT="the return of the old leader"
start_members "$leader"
check "$leader"

lifecycle_end
