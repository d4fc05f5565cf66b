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
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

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

# answered_at NAME COMMAND...: stores the time of the command's first success.
answered_at() {
	until_true "${@:2}"
	date +%s%3N >"$out/answered-$1"
}

dns_answers() {
	[ "$(dns_ask a web.service)" = NXDOMAIN ]
}

# The first lookups wait until instances have had time to register again.
lookups_are_delayed() {
	local name from_ms clients=()
	answered_at dns dns_answers &
	clients+=($!)
	for name in services/web health/service/web; do
		answered_at "${name%%/*}" member_curl a admin "/v1/$name" -f &
		clients+=($!)
	done
	wait "${clients[@]}"
	until_true has "$ENSEMBLE_DIR/a.log" 'serving lookups'
	from_ms=$(date -d "$(awk '/serving lookups/ { print $1 }' "$ENSEMBLE_DIR/a.log")" +%s%3N)
	for name in dns services health; do
		[ "$(cat "$out/answered-$name")" -ge "$from_ms" ] || fail "the lookup '$name' was not delayed"
	done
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
spawn watcher watch --initial /app/leased
spawned+=("$pid")
until_true has "$out/watcher" state

destroy_ensemble
for name in a b c; do
	member_start "$name" --restore "$out/backup"
done
lookups_are_delayed
all_agree
until_true has "$out/watcher" 'the ensemble was restored'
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
member_stop a
member_start a
until_true member_curl a admin /v1/services/web -f
all_agree
[ "$(grep -c 'serving lookups' "$ENSEMBLE_DIR/a.log")" = 1 ] || fail "an ordinary restart delayed the lookups"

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
