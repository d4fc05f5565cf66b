#!/usr/bin/env bash
# Life-cycle matrix: members repair damaged pages, from the journal or a peer.  storage/recover_damaged.sh has a single member.
# test: suite=nightly subject=storage
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

# damage NAME TABLE: restarts the member with a damaged root page of this table or index.
damage() {
	stop_members "$1"
	flip_root_page "$ENSEMBLE_DIR/$1/namespace.db" "$2"
	: >"$ENSEMBLE_DIR/$1.log"
	start_members "$1"
}

was_repaired() {
	grep 'now using the snapshot from member\|moving the database aside' "$ENSEMBLE_DIR/$1.log" ||
		fail "$1 has not noticed the damage"
}

read_version() {
	synod -e "${MEMBER_CLIENTS[$1]}" log -r /config/shop
}

MEMBER_OPTIONS+=(--journal-keep 1M)
lifecycle_start

event "damaged versions on a learner"
damage l version
agree
until_true read_version l
check l
was_repaired l

# From now on, a member cannot rebuild its database from its own journal.
state write_bulk 4
state delete_bulk
for name in b c; do
	until_true [ ! -e "$ENSEMBLE_DIR/$name/journal/00000001.seg" ]
done

event "a damaged index of versions on a voter"
damage b version_order
agree
synod -q put /config/other written
check b
was_repaired b

event "damaged nodes on a voter"
damage c node
check c
was_repaired c

lifecycle_end
