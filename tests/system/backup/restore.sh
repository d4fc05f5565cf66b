#!/usr/bin/env bash
# Restores of a secured ensemble with live sessions, leases and a full quota: fencing tokens never repeat, members
# that start at different times agree, and clients keep exactly the leases that the backup has.
# test: suite=check
set -eu
ENSEMBLE_SECURE=yes
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

next_token() {
	synod lock /locks/counter -- printenv SYNOD_LOCK_TOKEN
}

destroy_ensemble() {
	local name
	for name in a b c; do
		! member_runs "$name" || member_kill "$name"
		rm -rf "${ENSEMBLE_DIR:?}/$name"
		: >"$ENSEMBLE_DIR/$name.log"
	done
}

all_agree() {
	ensemble_agrees 60 || fail "the members do not agree: $(tail -n 8 "$ENSEMBLE_DIR"/*.log)"
}

# The token of the waiting lease, once it holds the lock.
token_of_waiter() {
	member_curl a ann "/v1/locks/app/lock?lease=$waiter&wait=30" -f -X PUT | grep -o '"token": *[0-9]*' | tr -dc 0-9
}

remaining_ms() {
	synod lease show "$1" | awk '$1 == "remaining_ms:" { print $2 }'
}

# Succeeds when the lease has more time left than at the previous call.
was_renewed() {
	local before=$left
	left=$(remaining_ms "$1")
	[ "$left" -gt "$((before + 500))" ]
}

ensemble_start a b c
out=$ENSEMBLE_DIR/out
mkdir "$out"
spawned=()
trap 'kill_own TERM "${spawned[@]}"; ensemble_cleanup' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS

# A session holds a lock, a lease waits for it, and the quota above both is used up.
ensemble_user ann all /app
kept=$(as_user ann synod lease grant 15)
as_user ann spawn kept lease keep "$kept"
keeper=$pid
spawned+=("$pid")
as_user ann synod -q put -p --lease "$kept" /app/leased x
as_user ann spawn holder lock /app/lock -- sleep 600
holder=$pid
spawned+=("$pid")
until_true synod stat /app/lock/0000000000
waiter=$(as_user ann synod lease grant 600)
member_curl a ann "/v1/locks/app/lock?lease=$waiter&wait=0.1" -X PUT >/dev/null
until_true synod stat /app/lock/0000000001
synod -q quota set /app --nodes 2
synod -q backup "$out/backup"
synod -q backup --verify "$out/backup"

lost=$(as_user ann synod lease grant 15)
as_user ann spawn lost lease keep "$lost"
spawned+=("$pid")
left=$(remaining_ms "$lost")
until_true was_renewed "$lost"
token=$(next_token)

destroy_ensemble
for name in a b c; do
	member_start "$name" --restore "$out/backup"
done
all_agree
granted=$(token_of_waiter)
[ "$granted" -gt "$token" ] || fail "the waiting lease got token $granted after the restore, not one above $token"
ends 6 "$holder"
until_true has "$out/lost" NO_LEASE
left=$(remaining_ms "$kept")
until_true was_renewed "$kept"
kill -0 "$keeper" || fail "the client gave up a lease that the backup has: $(cat "$out/kept")"
[ "$(as_user ann synod get /app/leased)" = x ] || fail "the leased node is gone"
as_user ann exits 1 synod put /elsewhere x 2>"$out/denied"
has "$out/denied" DENIED || fail "access control is off after the restore: $(cat "$out/denied")"
token=$(next_token)

# The same backup again.  The first member waits for a majority, also across a restart without --restore.
destroy_ensemble
member_start b --restore "$out/backup"
until_true has "$ENSEMBLE_DIR/b.log" 'waiting for a majority'
member_kill b
member_start b
member_start c --restore "$out/backup"
synod -q --timeout 60 put /second x || fail "a majority does not serve: $(tail -n 8 "$ENSEMBLE_DIR"/*.log)"
again=$(next_token)
[ "$again" -gt "$token" ] || fail "token $again after the second restore is not above $token"
member_start a --restore "$out/backup"
all_agree
granted=$(token_of_waiter)
[ "$granted" -gt "$token" ] || fail "the waiting lease got token $granted after the second restore, not one above $token"
[ "$granted" -lt "$again" ] || fail "the late member began at its own slot"
! has "$ENSEMBLE_DIR/a.log" 'fetching a snapshot from' || fail "the late member did not use its backup"
[ -z "$(find "$ENSEMBLE_DIR" -name 'restore-vote*')" ] || fail "a finished restore left its vote file"

# In an ensemble of another lineage, the lease's id would be that of another client's lease.
until_true synod stat /app/leased
destroy_ensemble
for name in a b c; do
	member_start "$name"
done
all_agree
until_true has "$out/kept" NO_LEASE
echo "restores keep tokens growing, and clients keep the leases that the backup has"
