#!/usr/bin/env bash
# `synodd --recover` saves the nodes of a single member whose damaged page holds none.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a || fail "no member"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR data=$ENSEMBLE_DIR/a log=$ENSEMBLE_DIR/a.log

start() {
	member_start a "$@"
	ensemble_agrees 60 || fail "it does not serve: $(tail -n 5 "$log")"
}

recover() {
	member_command a
	"${MEMBER_COMMAND[@]}" --recover "$@" >"$out/recover" 2>&1
}

# damage TABLE: start again from the intact directory, and change the root page of this table or index.
damage() {
	rm -r "$data"
	cp -a "$out/intact" "$data"
	flip_root_page "$data/namespace.db" "$1"
}

# The journal of a restored member starts after the backup, so it cannot rebuild the database.
setup_synod -q backup "$out/old.db"
member_stop a
rm -r "$data"
start --restore "$out/old.db"
head -c 50000 /dev/urandom >"$out/large"
setup_synod -q set -p /data/large --file "$out/large"
setup_synod -q set /data/small value
setup_synod -q create /leased x --lease "$(setup_synod lease grant 3600)"
setup_synod -q versions keep /config
old=$(setup_synod --json put -p /config/host db1 | jq .revision)
setup_synod -q put /config/host db2
setup_synod -q queue put /jobs job
# shellcheck disable=SC2016 # for the command's shell
exits 1 setup_synod queue work --once /jobs -- sh -c 'echo "$SYNOD_CLAIM"; false' >"$out/claim"
member_stop a
cp -a "$data" "$out/intact"

# The member runs, but cannot be backed up.  It is killed, so that its last write is only in the journal.
damage node_era
start
refuses 1 'synodd --recover' backup --timeout 1 "$out/new.db"
until_true eval 'synod doctor | grep "the database is corrupt"'
setup_synod -q set /data/last acknowledged
member_kill a
recover --yes || fail "$(cat "$out/recover")"
has "$out/recover" 'its nodes are intact'
start
[ "$(synod get /data/last)" = acknowledged ] || fail "the last write is lost"
[ "$(synod get /config/host --at "$old")" = db1 ] || fail "the stored versions are lost"
synod backup "$out/new.db"
member_stop a

# Damaged versions cost no node and no write, and new ones are stored afterwards.
for table in version version_scope; do
	damage "$table"
	if [ "$table" = version ]; then
		start
		setup_synod -q set /data/small acknowledged
		refuses 7 'stored data is corrupt' get --timeout 3 /config/host --at "$old"
		member_kill a
	fi
	recover --yes || fail "$table: $(cat "$out/recover")"
	has "$out/recover" 'the stored versions, which are damaged'
	start
	if [ "$table" = version ]; then
		[ "$(synod get /data/small)" = acknowledged ] || fail "the last write is lost"
	else
		synod -q versions keep /config
	fi
	refuses 1 'begin at revision' rollback /config --to "$old"
	good=$(synod --json put /config/other value | jq .revision)
	synod -q delete -r /config
	synod -q rollback /config --to "$good"
	[ "$(synod get /config/host)" = db2 ] || fail "the rollback has not restored /config/host"
	exits 6 synod txn <<<"put /result stale ; ack $(cat "$out/claim")"
	# shellcheck disable=SC2016 # for the command's shell
	synod queue work --once /jobs -- sh -c 'echo "put /result $SYNOD_DELIVERIES ; ack $SYNOD_CLAIM" | "$0" txn' "$SYNOD_BIN/synod"
	[ "$(synod get /result)" = 2 ] || fail "the item was not delivered again"
	synod backup --force "$out/new.db"
	member_stop a
done

# The member needs these to start.  The table `cut` is empty.
for table in change cut session; do
	damage "$table"
	member_start a
	ends 1 "${MEMBER_PID[a]}"
	tail -n 3 "$log" | grep -q 'synodd --recover' || fail "no advice: $(tail -n 3 "$log")"
	recover -n || fail "$table: $(cat "$out/recover")"
	exits 1 compgen -G "$data/namespace.db.*"
	recover --yes || fail "$table: $(cat "$out/recover")"
	start
	synod get /data/large | cmp - "$out/large"
	if [ "$table" = session ]; then
		has "$out/recover" 'all leases, with their nodes'
		exits 3 synod get /leased
	else
		synod get /leased
	fi
	member_stop a
done

# Damaged nodes are never passed off as intact.
for table in node large; do
	damage "$table"
	exits 1 recover --yes
	has "$out/recover" 'restore the newest backup'
	[[ -e $data/promise.a && -e $data/namespace.db ]] || fail "the directory was changed"
done
