#!/usr/bin/env bash
# A member that serves ahead of its slow journal, together with backups, snapshots, damage, a full disk, learners and
# access control; and what `synod status` says of it.  CASES selects cases.
# test: suite=nightly run=alone omit=asan subject=ensemble,backup
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --mount
ENSEMBLE_STEADY=no
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

need_tool curl curl
need_tool jq jq
export SYNOD_MOVES=off # clients leave a member only if it fails them

failure_context() {
	[ -n "$ENSEMBLE_DIR" ] || return 0 # the case has reported
	tail -n 5 "$ENSEMBLE_DIR"/?.log
	ensemble_status
}

# Syncs take 1.5 s while the file slow-NAME exists, and the journal's writes wait while hang-NAME does.
member_prefix() {
	MEMBER_PREFIX=(env "LD_PRELOAD=$base/slow_sync.so:$base/hang.so" "SLOW_SYNC_FILE=$ENSEMBLE_DIR/slow-$1"
		"HANG_FILE=$ENSEMBLE_DIR/hang-$1")
}

hang_journal() {
	echo /journal/ >"$ENSEMBLE_DIR/hang-$1"
}

# at NAME ARGUMENT...
at() {
	synod -e "${MEMBER_CLIENTS[$1]}" --timeout 60 "${@:2}"
}

# reads NAME USER PATH: prints the value as that member has it.  Unlike the command line, curl never asks another one.
reads() {
	member_curl "$1" "$2" "/v1/tree$3" -f -m 20
}

says() {
	has "$ENSEMBLE_DIR/$1.log" "$2"
}

leads() {
	[ "$(ensemble_leader)" = "$1" ] || { synod -q member transfer "$1" && false; }
}

# A member lists itself with the last slot of its journal, and that is read after the applied slot.
is_ahead() {
	local applied
	applied=$(member_curl "$1" admin /v1/status -f | jq ".members[] | select(.name == \"$1\") | .applied")
	member_curl "$1" admin /v1/members -f | jq -e ".[] | select(.name == \"$1\") | .matched < $applied"
}

# Ten writes a second, for as long as the file "writing" exists.
write() {
	local number=0
	set +x
	while [ -e "$out/writing" ]; do
		number=$((number + 1))
		! at a -q put -p "/written/$number" x || echo "$number" >>"$out/acknowledged"
		sleep 0.1
	done
}

# begin: three members, of which a leads.
begin() {
	ensemble_start a b c
	export SYNOD_ENDPOINTS=$ENDPOINTS
	out=$ENSEMBLE_DIR/out
	mkdir "$out"
	until_true leads a
	until_true synod versions keep /config
	synod -q put -p /config/value first
	first=$(synod stat --json /config/value | jq .stat.modified)
	holders=() jobs=0
}

# slow_down NAME: it gets ahead of its journal, and a client of it holds a lock.
slow_down() {
	if [ ! -e "$out/writing" ]; then
		touch "$out/writing"
		write >"$out/writer" 2>&1 &
		writer=$!
	fi
	# The holder may move to another member, and must then keep its lock.
	spawn "holder-$1" -e "${MEMBER_CLIENTS[$1]}" lock "/locks/$1" -- sh -c "touch $out/held-$1; exec sleep 900"
	holders+=("$pid")
	until_true test -e "$out/held-$1"
	touch "$ENSEMBLE_DIR/slow-$1"
	until_true is_ahead "$1"
}

# work NAME: adds a stored version, and a result that the claim of a queue's item guards.
work() {
	jobs=$((jobs + 1))
	at "$1" -q put /config/value "$jobs"
	at "$1" -q queue put /queue "$jobs"
	# shellcheck disable=SC2016 # expanded by the inner shell
	at "$1" -q queue work --wait 0 /queue -- \
		sh -c '"$0" -q put -p --guard "$SYNOD_CLAIM" "/results/$(cat)" finished' "$SYNOD_BIN/synod"
	[ "$(at "$1" get /config/value)" = "$jobs" ] || fail "$1 serves an old value"
}

# has_work NAME
has_work() {
	[ "$(at "$1" get /config/value)" = "$jobs" ] || fail "$1 lacks the last value"
	[ "$(at "$1" get /config/value --at "$first")" = first ] || fail "$1 lacks the stored version"
	[ "$(at "$1" ls /results | wc -l)" = "$jobs" ] || fail "$1 lacks a result"
	exits 0 at "$1" queue work --wait 0 /queue -- touch "$out/redelivered"
	[ ! -e "$out/redelivered" ] || fail "$1 delivers an acknowledged item"
}

# has_writes NAME FILE
has_writes() {
	at "$1" ls /written | sed 's|.*/||' | sort >"$out/present"
	[ -s "$2" ] || fail "nothing was written"
	[ -z "$(sort "$2" | comm -23 - "$out/present")" ] || fail "$1 lacks acknowledged writes"
}

hashes_agree() {
	synod status --json | jq -e ".hashes_agree and .hash_members == $1"
}

# finish NAME...: these are all members.
finish() {
	local name
	rm -f "$ENSEMBLE_DIR"/{slow,hang}-? "$out/writing"
	wait "$writer"
	synod -q put /last x
	until_true ensemble_agrees 5
	until_true hashes_agree $#
	for name in "$@"; do
		has_work "$name"
		has_writes "$name" "$out/acknowledged"
	done
	kill -0 "${holders[@]}" || fail "a lock is lost"
	[ "$(synod locks /locks | grep -c holds)" = ${#holders[@]} ] || fail "a lock is lost: $(synod locks /locks)"
	kill_own TERM "${holders[@]}"
	wait "${holders[@]}" || true
}

# crash NAME: kills it with a write applied that its journal lacks.  Further words are a command that writes.
crash() {
	hang_journal "$1"
	at "$1" -q put /before-crash x
	[ $# = 1 ] || "${@:2}"
	member_kill "$1"
	rm "$ENSEMBLE_DIR/hang-$1"
}

# flip_pages FILE: a bit in every tenth page, also if the member sets the file aside meanwhile.
flip_pages() {
	local file page pages
	pages=$(($(stat -c %s "$1") / 4096))
	exec {file}<>"$1"
	for ((page = 10; page < pages; page += 10)); do
		flip "/dev/fd/$file" $((page * 4096 + 1000))
	done
	exec {file}>&-
}

# fill COUNT: values of 400 KB.
fill() {
	local i
	head -c 300000 /dev/urandom | base64 -w 0 >"$out/large"
	for ((i = 1; i <= $1; i++)); do
		at a -q put -p "/large/$i" --file "$out/large"
	done
}

# damage NAME: the running member finds damage in what `fill` has written.
damage() {
	local i
	flip_pages "$ENSEMBLE_DIR/$1/namespace.db"
	for i in {1..10}; do
		! reads "$1" admin "/large/$i" >"$out/got" || cmp "$out/got" "$out/large" || fail "$1 serves damage"
	done
	until_true says "$1" 'the database is corrupt'
}

has_trimmed() {
	[ ! -e "$ENSEMBLE_DIR/$1/journal/00000001.seg" ]
}

# learner_fetches_from NAME: l loses its database, and asks whichever member it reaches first.
learner_fetches_from() {
	member_kill l
	rm -f "$ENSEMBLE_DIR"/l/namespace.db*
	: >"$ENSEMBLE_DIR/l.log"
	member_start l
	until_true says l 'now using the snapshot'
	says l "now using the snapshot from member $1"
}

# ---- the cases ----

backup_and_restore() {
	local name
	begin
	slow_down c
	work c
	until_true eval "synod status | grep '^c: .*much slower'"
	synod -q -e "${MEMBER_CLIENTS[c]},${MEMBER_CLIENTS[b]}" backup "$out/elsewhere"
	! says c 'backup started' || fail "the backup has not avoided the slow member"
	cp "$out/acknowledged" "$out/before"
	at c -q backup "$out/backup"
	says c 'backup started' || fail "another member made the backup"
	finish a b c
	for name in a b c; do
		member_kill "$name"
		rm -r "${ENSEMBLE_DIR:?}/$name"
	done
	for name in a b c; do
		member_start "$name" --restore "$out/backup"
	done
	until_true ensemble_agrees 5
	until_true hashes_agree 3
	has_work c
	has_writes c "$out/before"
}

snapshots_from_and_to_it() {
	local name
	MEMBER_OPTIONS=(--segment-bytes 1M --journal-keep 1M)
	begin
	fill 20
	for name in a b c; do
		until_true has_trimmed "$name"
	done
	member_stop b # the pages leave the WAL and the cache
	member_start b
	until_true leads a
	member_join l "$(synod -q member add l "127.0.0.1:$(free_port)" --learner)"
	until_true hashes_agree 4
	slow_down b
	work b
	until_true learner_fetches_from b

	until_true is_ahead b
	damage b
	work b
	until_true says b 'now using the snapshot'
	work b
	until_true is_ahead b

	crash b
	rm "$ENSEMBLE_DIR"/b/namespace.db*
	: >"$ENSEMBLE_DIR/b.log"
	member_start b
	until_true says b 'now using the snapshot'
	work b
	finish a b c l
}

damaged_database() {
	local i
	begin
	fill 10
	member_stop c # the pages leave the WAL and the cache
	member_start c
	until_true ensemble_agrees 5
	slow_down c
	work c
	damage c
	work c
	until_true reads c admin /large/1
	until_true is_ahead c

	crash c
	flip_pages "$ENSEMBLE_DIR/c/namespace.db"
	flip "$ENSEMBLE_DIR/c/namespace.db" 3000
	rm -f "$ENSEMBLE_DIR/c/namespace.db-wal"
	: >"$ENSEMBLE_DIR/c.log"
	member_start c
	until_true says c 'moving the database aside'
	until_true reads c admin /config/value
	reads c admin /before-crash >/dev/null
	work c
	finish a b c
	for i in {1..10}; do
		reads c admin "/large/$i" | cmp - "$out/large"
	done
}

full_disk() {
	local value
	mkdir "$base/volume"
	mount -t tmpfs -o size=128m none "$base/volume"
	MEMBER_EXTRA[c]="--data $base/volume/c --segment-bytes 1M"
	begin
	slow_down c
	work c
	# The filler also takes the ballast that the member gives up.
	(while [ ! -e "$out/filled" ]; do cat /dev/zero >>"$base/volume/filler" 2>/dev/null || sleep 0.05; done) &
	until_true says c 'disk nearly full'
	until says c 'cannot extend the journal: disk full'; do
		fill 5
	done
	work a
	! value=$(reads c admin /config/value) || [ "$value" = "$jobs" ] || fail "c serves an old value"
	until_true says c 'rolling back to the last commit'
	touch "$out/filled"
	wait $!
	rm "$base/volume/filler"
	until_true reads c admin /config/value
	work c
	finish a b c
}

learner_is_ahead() {
	begin
	member_join l "$(synod -q member add l "127.0.0.1:$(free_port)" --learner)"
	until_true hashes_agree 4
	slow_down l
	work l
	ensemble_agrees 60 || fail "status --wait waits for a slow learner"
	crash l
	member_start l
	until_true reads l admin /config/value
	reads l admin /before-crash >/dev/null
	until_true is_ahead l
	synod -q --timeout 120 member promote l
	work l
	finish a b c l
}

# renew NAME LEASE: a client that knows no other member.  It fails if the lease was unconfirmed for its TTL of 10 s.
renew() {
	local safe_until=$(($(milliseconds) + 10000)) sent
	while [ -e "$out/writing" ]; do
		sent=$(milliseconds)
		! member_curl "$1" admin "/v1/leases/$2?ttl=10" -X PUT -f -m 3 >/dev/null || safe_until=$((sent + 10000))
		[ "$(milliseconds)" -lt "$safe_until" ] || return 1
		sleep 1
	done
}

learner_joins_beside_it() {
	local renewer
	begin
	slow_down c
	work c
	renew c "$(synod lease grant 10)" &
	renewer=$!
	member_join l "$(at c -q member add l "127.0.0.1:$(free_port)" --learner)"
	until_true says c 'epoch 2 started'
	work c
	until_true is_ahead c
	at c -q member promote l
	until_true says c 'epoch 3 started'
	work c
	until_true is_ahead c
	finish a b c l
	wait "$renewer" || fail "a lease is lost while c enters an epoch"
}

# is_shut_out: member c admits neither ann's rule, nor bob's certificate, nor cay's token.
is_shut_out() {
	local path='/v1/tree/config/value?consistency=local'
	! member_curl c ann "$path" -f -m 20 && ! member_curl c bob "$path" -f -m 20 &&
		! member_curl c nobody "$path" -f -m 20 -H "Authorization: Bearer $token"
}

revoke() {
	at c -q access revoke ann /config
	at c -q cert revoke bob --dir "$ENSEMBLE_PKI"
	at c -q user revoke "$token_id"
	is_shut_out || fail "a revocation has not taken effect at c"
}

access_control() {
	local user
	begin
	ensemble_user ann read /config
	ensemble_user bob read /config
	ensemble_user nobody
	token=$(synod -q user token cay)
	token_id=$(synod user tokens cay --json | jq -rs 'flatten | .[0].id')
	synod -q access grant cay read /config
	slow_down c
	work c
	for user in ann bob; do
		reads c "$user" /config/value
	done
	member_curl c nobody /v1/tree/config/value -f -H "Authorization: Bearer $token"
	crash c revoke
	member_start c # its slow start takes longer than it waits for a leader
	until reads c admin /config/value; do
		is_shut_out || fail "c has forgotten a revocation while it starts"
		sleep 0.1
	done
	is_shut_out || fail "c has forgotten a revocation"
	finish a b c
}

may_fail() {
	synod status --json | jq -e ".more_may_fail == $1"
}

is_unsafe() {
	exits 1 synod status --wait 1 >"$out/status" 2>&1
	has "$out/status" '1 slow; 0 more may fail' && has "$out/status" "waiting for member c: .*$1"
}

# sync_once NAME...: one write, which these members have synced when this returns.
sync_once() {
	local name slot
	synod -q --timeout 60 put /once x
	slot=$(synod status --json | jq '[.members[].applied] | max')
	for name in "$@"; do
		until_true has_synced "$name" "$slot"
	done
}

has_synced() {
	member_curl "$1" admin /v1/members -f | jq -e ".[] | select(.name == \"$1\") | .matched >= $2"
}

status_counts_a_slow_voter_as_failed() {
	begin
	hang_journal c
	at a -q put /once x
	sleep 2
	rm "$ENSEMBLE_DIR/hang-c"
	ensemble_agrees 60 || fail "one stall blocks a rolling restart"
	touch "$ENSEMBLE_DIR/slow-c"
	sync_once c
	sync_once c
	until_true eval "synod status | grep '^c: its last journal writes'" # without a load
	is_unsafe 'journal writes' || fail "$(cat "$out/status")"

	slow_down c
	work c
	until_true eval "synod status | grep '^c: .*much slower'"
	is_unsafe 'its storage is late' || fail "$(cat "$out/status")"
	exits 1 synod doctor >"$out/doctor"
	has "$out/doctor" 'FAIL.*quorum: c is slow' || fail "$(cat "$out/doctor")"
	rm "$ENSEMBLE_DIR/slow-c"
	ensemble_agrees 60 || fail "a repaired disk blocks a rolling restart"
	finish a b c

	touch "$ENSEMBLE_DIR"/slow-{a,b,c}
	for _ in 1 2 3 4 5 6; do
		sync_once a b c
	done
	ensemble_agrees 60 || fail "equally slow disks block a rolling restart"
}

base=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap '! mountpoint -q "$base/volume" || umount "$base/volume"; rm -r "$base"' EXIT
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$base/slow_sync.so" tests/preload/slow_sync.c
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$base/hang.so" tests/preload/hang.c -ldl

# The cases mostly wait, so they run at once, each with its own ensemble.
chosen=()
for each in backup_and_restore snapshots_from_and_to_it damaged_database full_disk learner_is_ahead \
	learner_joins_beside_it access_control status_counts_a_slow_voter_as_failed; do
	for word in ${CASES:-_}; do
		[[ $each != *"$word"* ]] || { chosen+=("$each") && break; }
	done
done
[ ${#chosen[@]} != 0 ] || fail "CASES selects no case"
unset CASES
parts_start "${chosen[@]}"
parts_wait || fail "a case has failed"
echo "ok: ${chosen[*]}"
