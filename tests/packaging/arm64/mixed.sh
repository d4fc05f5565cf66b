#!/usr/bin/env bash
# An ensemble of native and emulated arm64 members, with the state of the life-cycle matrix.  Each kind leads, and
# reads the other's snapshots, data directories and backups.  B is the arm64 build, and SYNOD_BIN the native one.
set -eu
: "${B:?}" "${TEST_EMULATOR:?run this with make check-arm64}"
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh
need_namespaces --net
ip link set lo up

MEMBER_OPTIONS+=(--journal-keep 1M)
emulated=(a)

member_prefix() {
	MEMBER_PREFIX=()
	# The path of the native program becomes $0.
	# shellcheck disable=SC2016 # the inner shell expands them
	[[ " ${emulated[*]} " != *" $1 "* ]] || MEMBER_PREFIX=(sh -c 'exec "$TEST_EMULATOR" "$B/synodd" "$@"')
}

emulated_synod() {
	"$TEST_EMULATOR" "$B/synod" "$@"
}

hashes_are_equal() {
	emulated_synod status | grep "state hashes of $(running_members | wc -l) agree"
}

# check_all [MEMBER]
check_all() {
	check "$@"
	until_true hashes_are_equal
}

lead() {
	[ "$(ensemble_leader)" = "$1" ] || { synod -q member transfer "$1" && ensemble_elects "$1"; }
}

# restart_all NAME...: only these members are emulated afterwards.
restart_all() {
	stop_members a b c l
	emulated=("$@")
	start_members a b c l
	agree
}

# The other members are of the other kind, so the sender is too.
rebuild_a_by_snapshot() {
	until_true [ ! -e "$ENSEMBLE_DIR/a/journal/00000001.seg" ]
	stop_members a
	rm "$ENSEMBLE_DIR"/a/namespace.db* "$ENSEMBLE_DIR/a.log"
	start_members a
	until_true has "$ENSEMBLE_DIR/a.log" 'now using the snapshot from member'
	check_all a
}

lifecycle_start
has "/proc/${MEMBER_PID[a]}/cmdline" "$TEST_EMULATOR" || fail "member a is not emulated"

event "an arm64 leader"
until_true lead a
state write_bulk 8
state delete_bulk
check_all a

event "a native leader"
until_true lead b
check_all b

event "a native snapshot for an arm64 member"
rebuild_a_by_snapshot

event "data directories that change their architecture, and an arm64 snapshot for a native member"
restart_all b c l
rebuild_a_by_snapshot

for leader in b a; do
	EVENT="a backup from member $leader"
	until_true lead "$leader"
	backup "$ENSEMBLE_DIR/$leader.backup"
	synod -q backup --verify "$ENSEMBLE_DIR/$leader.backup"
	emulated_synod -q backup --verify "$ENSEMBLE_DIR/$leader.backup"
	event "a restore of member $leader's backup on both kinds"
	restore "$ENSEMBLE_DIR/$leader.backup"
	state restored "$ENSEMBLE_DIR/$leader.backup"
	check_all
done

lifecycle_end
