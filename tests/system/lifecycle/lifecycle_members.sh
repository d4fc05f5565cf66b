#!/usr/bin/env bash
# Life-cycle matrix: members join by snapshot, are replaced, and leave.
# test: suite=nightly subject=ensemble
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

MEMBER_OPTIONS+=(--journal-keep 1M)
lifecycle_start

# The learner keeps a secret that the others forget.
state leak_secret
agree
stop_members l
members_changed
state forget_secret
state check

# A new member needs a snapshot once no member has the start of the Paxos log, on disk or in memory.
state write_bulk 4
state delete_bulk
for name in a b c; do
	until_true [ ! -e "$ENSEMBLE_DIR/$name/journal/00000001.seg" ]
done
stop_members a b c
start_members a b c

event "the return of a learner that is behind"
start_members l
check l
has "$ENSEMBLE_DIR/l.log" 'now using the snapshot from member' || fail "l has not used a snapshot"
synod -e "${MEMBER_CLIENTS[l]}" log -r /config >"$ENSEMBLE_DIR/changes"
! has "$ENSEMBLE_DIR/changes" leaked || fail "l shows the forgotten value"

event "a join by snapshot"
add_member d voter
has "$ENSEMBLE_DIR/d.log" 'now using the snapshot from member' || fail "d has not used a snapshot"
check d

address=$(member_field b peer_address)
event "the replacement of a lost member at its address"
kill_members b
rm -r "$ENSEMBLE_DIR/b"
members_changed
member_join e "$(synod -q member replace b e "$address")"
until_true member_is e voter
until_true member_is b ''
check e

# Only the member that got its state from a snapshot remains.
event "shrinking the ensemble to one member"
for name in l a c e; do
	until_true synod member remove "$name"
	until_true eval "! member_runs $name"
	wait "${MEMBER_PID[$name]}" || true
	MEMBER_PID[$name]=
	agree
done
check

lifecycle_end
