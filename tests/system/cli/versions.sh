#!/usr/bin/env bash
# The commands for stored versions: log, --at, diff, rollback and versions, and everything that must stop a rollback.
# test: subject=access
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# start NAME: $top has a, b and db/host, at the revision $good.
start() {
	top=/config/$1
	printf 'then\nput -p %s/db/host db1\nput %s/a one\nput %s/b two\n' "$top" "$top" "$top" | synod -q txn
	good=$(now)
}

now() { synod --json stat / | jq .revision; }
said() { has "$out/said" "$1" || fail "not '$1' but: $(cat "$out/said")"; }
state() { synod --json dump "$top" "$@" | jq -c 'del(.stat)'; }
is() { [ "$(synod get "$top/$1" "${@:3}")" = "$2" ] || fail "$top/$1 is not $2"; }
says() { exits "$1" "${@:2}" >"$out/said" 2>&1; }
roll_back() { says "$1" synod rollback "$top" --to "$good" "${@:2}"; }

# stops CODE PATTERN COMMAND...: it changes nothing.
stops() {
	synod --json dump "$top" >"$out/before"
	says "$1" "${@:3}"
	said "$2"
	synod --json dump "$top" | cmp - "$out/before"
}

# fill PARENT COUNT VALUE
fill() { { echo 'then'; seq -f "put -p $1/%g $3" "$2"; } | synod -q txn; }

restores_and_undoes() {
	start undo
	head -c 3000 /dev/urandom >"$out/binary"
	synod -q put "$top/binary" -f "$out/binary"
	synod -q put "$top/empty" ''
	printf 'then\nput -p %s/queue/job-0000000007 job\n' "$top" | synod -q txn
	good=$(now)
	state >"$out/good"
	synod -q put "$top/a" $'bad\e[2J'
	synod -q put "$top/binary" text
	synod -q put "$top/empty" --no-data
	synod -q delete -r "$top/db"
	synod -q delete -r "$top/queue"
	synod -q put -p "$top/new/child" added
	state >"$out/bad"

	state --at "$good" | cmp - "$out/good"
	synod get --at "$good" "$top/binary" | cmp - "$out/binary"
	exits 3 synod get --at "$good" "$top/new"
	synod -q export --at "$good" "$top" "$out/files"
	cmp "$out/files/binary" "$out/binary"
	[ "$(cat "$out/files/db/host")" = db1 ]
	says 0 synod diff "$top" --from "$good"
	said "^deleted $top/db/host"
	said '^  +bad\\x1b'
	synod --json diff "$top" --from "$good" | jq -e '[.changes[].kind] | group_by(.) | map(length) == [2, 4, 3]'
	[ -z "$(synod diff "$top" --from "$good" --to "$good")" ]

	stops 0 '^dry run: 4 created, 3 updated, 2 deleted' synod rollback "$top" --to "$good" --dry-run --diff
	said '^  -bad\\x1b'
	synod --json rollback "$top" --to "$good" >"$out/result"
	state | cmp - "$out/good"
	synod --json log -r "$top" --from "$(($(jq .previous_revision "$out/result") + 1))" | jq -se 'length == 9 and (map(.revision) | unique | length) == 1'
	stops 0 '^0 created, 0 updated, 0 deleted' synod rollback "$top" --to "$good"
	[[ $(synod create -s "$top/queue/job-") > $top/queue/job-0000000007 ]]
	good=$(jq .previous_revision "$out/result")
	roll_back 0
	state | cmp - "$out/bad"
}

times_and_authors() {
	start time
	local ms zone
	ms=$(synod --json stat "$top/a" | jq .stat.modified_ms)
	as_user ann synod -q --client-name 'job "7"' put "$top/a" new
	as_user ann synod -q delete "$top/b"
	for zone in UTC0 EAST-5:30 WEST8; do
		is a one --at "$(TZ=$zone date -d "@${ms::-3}.${ms: -3}" +%FT%T.%3N%:z)"
		TZ=$zone is a one --at "$(TZ=$zone date -d "@${ms::-3}.${ms: -3}" '+%F %T.%3N')"
	done
	says 0 synod get "$top/a" --at 0s
	said 'Z is revision [0-9]'
	said new
	says 1 synod get "$top/a" --at 30d
	said 'begin after that time'
	for when in 2027-02-30 yesterday 2027-01-01T25:00 2027-01-01T10:00+1 '' 1.5 9999-01-01; do says 2 synod get "$top/a" --at "$when"; done
	says 2 synod rollback "$top"
	says 2 synod rollback "$top" --to 999999999

	says 0 synod log "$top/b"
	said "^[0-9]* deleted  $top/b at 20.*Z by ann from 127"
	says 0 synod log "$top/a"
	TZ=WEST8 is a one --at "$(sed -n '1s/.* at \([^ ]*\) by .*/\1/p' "$out/said")"
	said 'by ann from .* "job \\"7\\""$'
	as_user ann synod --json log "$top/a" | jq -se 'map(.user) == ["admin", "ann"] and all(has("address") | not)'
}

permissions() {
	start permissions
	synod -q put "$top/a" bad
	stops 1 'history' as_user writer synod rollback "$top" --to "$good"
	stops 1 'history' as_user writer synod get "$top/a" --at "$good"
	stops 1 'DENIED' as_user auditor synod rollback "$top" --to "$good"
	as_user writer synod --json log "$top/a" | jq -se 'length > 0 and all(has("user") | not)'
	synod -q access grant ann none "$top/db"
	stops 1 'hides a part of the subtree' as_user ann synod rollback "$top" --to "$good"
	says 0 as_user ann synod dump "$top" --at "$good"
	said 'nodes may be missing'
	exits 1 has "$out/said" db1
	says 1 as_user ann synod export "$top" --at "$good" "$out/files"
	as_user ann synod -q rollback "$top/a" --to "$good"
	is a one
}

acls() {
	start acls
	synod -q create "$top/secret" s3cret --acl ip:10.9.9.9:cdrwa
	good=$(now)
	synod -q put "$top/secret" other
	says 1 synod export "$top" --at "$good" "$out/unprotected"
	said 'secret: .*lack its ACL'
	[ ! -e "$out/unprotected" ]
	synod -q export "$top" --at "$good" --without-acls "$out/unprotected"
	has "$out/unprotected/secret" s3cret
	roll_back 0
	is secret s3cret
	synod -q delete "$top/secret"
	stops 1 'hides a part of the subtree' as_user ann synod rollback "$top" --to "$good"
	stops 1 'secret: an ACL protected' synod rollback "$top" --to "$good"
	synod -q create "$top/secret" open
	stops 1 'secret: an ACL hid' synod rollback "$top" --to "$good"
	roll_back 0 --without-acls
	is secret s3cret

	# This ACL only forbids writing.  A large deletion stores its versions in another way.
	top=$top-write
	fill "$top/many" 600 v
	synod -q create "$top/many/fixed" one --acl world:anyone:r
	good=$(now)
	synod -q put "$top/many/fixed" two
	roll_back 0
	for path in "$top/many/fixed" "$top/many"; do
		good=$(now)
		synod -q delete -r "$path"
		stops 1 'fixed: an ACL protected' synod rollback "$top" --to "$good"
		synod -q create -p "$top/many/fixed" other --acl world:anyone:r
		roll_back 0
		is many/fixed one
	done
}

added_acl() {
	start added-acl
	synod -q create "$top/fixed" one --acl world:anyone:r
	stops 0 'fixed: its ACL is lost' synod rollback "$top" --to "$good" --dry-run
	roll_back 0 -q
	said 'fixed: its ACL is lost, so an undo needs --without-acls'
}

wrong_paths() {
	start wrong
	stops 3 NOT_FOUND synod rollback "$top/typo" --to "$good"
	stops 3 NOT_FOUND synod diff "$top/typo" --from "$good"
	synod -q put "$top/brief" x
	synod -q delete "$top/brief"
	says 0 synod rollback "$top/brief" --to "$good"
	says 0 synod diff "$top/brief" --from "$good"

	top=/late
	synod -q put -p "$top/a" one
	synod -q versions keep "$top"
	stops 1 "you can use that revision.*synod versions $top" synod rollback "$top" --to "$good"
	good=$(sed -n 's/.*begin at revision \([0-9]*\).*/\1/p' "$out/said")
	roll_back 0
}

busy_node() {
	start busy
	for value in {1..250}; do synod -q put "$top/a" "$value"; done
	synod -q put "$top/b" bad
	stops 1 'last 100 versions.*--skip-gone' synod rollback "$top" --to "$good"
	said "$top/a: its state"
	roll_back 0 --skip-gone
	said "^keep $top/a: "
	is a 250
	is b two
}

other_kinds() {
	start kinds
	synod -q put -p "$top/added/child" x --ttl 1h
	synod -q put "$top/added" value
	synod -q versions keep "$top/cache" --bytes 0
	synod -q put "$top/cache" stays
	synod -q put "$top/a" temporary --ttl 1h
	stops 4 'not persistent' synod rollback "$top" --to "$good"
	synod -q delete "$top/a"
	roll_back 0
	said 'added: it has children that stay'
	said 'cache: no versions are kept'
	says 0 synod diff "$top" --from "$good"
	said 'cache: no versions are kept'
	is a one
	is added ''
	is added/child x
	is cache stays

	synod -q create "$top/box" --container
	synod -q put "$top/box/item" x
	synod -q export "$top" --at "$(now)" "$out/files"
	[ "$(cat "$out/files/box/item")" = x ]
}

# Each of these is named, also by -q, if it has changed since the revision.
unversioned_changes() {
	start unversioned
	local name
	put_key() { member_curl a admin "/v1/kv$top/$1?flags=$2" -f -X PUT -d "$3" >/dev/null; }
	for name in same deleted changed only-flags many/key; do put_key "$name" 42 old; done
	for name in ttl-same ttl-deleted ttl-written ttl-replaced many/ttl; do synod -q put "$top/$name" old --ttl 1h; done
	synod -q create "$top/box" --container
	synod -q put "$top/box/item" x
	fill "$top/many" 600 v
	fill "/consul/keys$top/many" 600 v
	good=$(now)
	put_key same 42 new
	put_key changed 7 new
	put_key only-flags 7 old
	put_key a 7 new
	put_key added 7 new
	for name in ttl-written ttl-added ttl-brief; do synod -q put "$top/$name" new --ttl 1h; done
	synod -q put "$top/ttl-replaced" new --persistent
	for name in deleted ttl-deleted ttl-brief box many; do synod -q delete -r "$top/$name"; done
	roll_back 0 -q
	sed -n "s|^\(.*\) $top/\(.*\): a TTL node, a container or Consul flags.*|\1 \2|p" "$out/said" | LC_ALL=C sort | diff - <(
		printf 'create %s\n' deleted many/key
		printf 'delete %s\n' ttl-replaced
		printf 'keep %s\n' box many/ttl only-flags ttl-added ttl-deleted ttl-written
		printf 'update %s\n' a changed
	)
	is box/item x
	is changed old
	member_curl a admin "/v1/kv$top/same" -f | jq -e '.[0].Flags == 42'
	member_curl a admin "/v1/rollback$top/changed?to=$good" -f -X POST | jq -e '.kept == 1'
	good=$(now)
	stops 0 '^0 created' synod rollback "$top" --to "$good"
	exits 1 has "$out/said" TTL
}

later_sync() {
	top=/config/sync
	mkdir "$out/git"
	printf one | tee "$out"/git/{a,b,c,d} >/dev/null
	cp -r "$out/git" "$out/bad"
	mv "$out/bad/b" "$out/bad/e"
	printf bad >"$out/bad/a"
	synod -q import --sync "$out/git" "$top"
	good=$(now)
	synod -q import --sync "$out/bad" "$top"
	roll_back 0
	said 'revert its files too'
	stops 4 'overwrite' synod import --sync "$out/bad" "$top"
	synod -q import --sync "$out/git" "$top"
	good=$(now)
	synod -q delete -r "$top"
	roll_back 0
	synod -q import --sync "$out/bad" "$top"
	exits 3 synod get "$top/b"
}

large_deletions() {
	top=/large
	synod -q versions keep "$top"
	fill "$top/a" 4000 v
	fill "$top/b" 6100 v
	good=$(now)
	state >"$out/good"
	synod -q delete -r "$top/a"
	roll_back 0
	said '^4001 created'
	synod -q delete -r "$top"
	roll_back 2 --dry-run
	roll_back 2
	said 'in-batches'
	exits 3 synod stat "$top"
	roll_back 0 --in-batches
	state | cmp - "$out/good"
}

exceeded_size() {
	top=/small
	synod -q versions keep "$top" --bytes 16k
	synod versions keep "$top" --json | jq -e '.[0].bytes_max == 16384'
	synod -q put -p "$top/a" one
	good=$(now)
	for name in 1 2 3; do head -c 7000 /dev/zero | synod -q put -p "$top/big/$name"; done
	stops 2 'would discard all of them' synod delete -r "$top/big"
	synod -q delete -r "$top/big/1"
	synod -q delete -r "$top/big"
	stops 1 'begin at revision' synod rollback "$top" --to "$good"
	fill "$top/many" 200 v
	synod -q access grant writer read,delete "$top"
	stops 2 'would discard all of them' as_user writer synod delete -r "$top/many"
	synod -q delete -r --force "$top/many"
	says 1 synod rollback /elsewhere --to "$good"
	said 'synod versions keep'
}

# This drops the recent changes of all paths, so it runs alone.
forgetting() {
	start forget
	synod -q put "$top/a" leaked
	good=$(now)
	synod -q put "$top/a" replaced
	synod --json log -r /large >"$out/merged"
	says 1 as_user ann synod versions forget "$top/a"
	stops 3 'no such node' synod versions forget "$top/typo"
	stops 3 'no such node' synod versions forget -r "$top/typo"
	stops 2 'add -r' synod versions forget "$top"
	says 0 synod log -r / --from "$good" -n 1 # the recent changes are still there
	says 0 synod versions forget "$top/a"
	said '^2 old values erased'
	said 'present value stays'
	said 'unversioned nodes was dropped'
	stops 1 'a: its state at that revision is no longer kept' synod rollback "$top" --to "$good"
	for command in get dump; do says 1 synod "$command" "$top/a" --at "$good"; done
	says 1 synod diff "$top" --from "$good"
	says 1 synod export "$top" --at "$good" "$out/files"
	says 0 synod log -r "$top"
	said "$top/a 1 (gone) at .* by admin"
	said "$top/db/host 0 \"db1\" at"
	exits 1 has "$out/said" leaked

	# Pages of both mechanisms, and of the stored versions alone, have each change once.
	synod --json log -r /large | jq -c '[.revision, .path]' | sort >"$out/stored"
	[ "$(sort -u "$out/stored" | wc -l)" = $((10103 + 2 * 4001 + 2 * 10103)) ]
	jq -c '[.revision, .path]' "$out/merged" | sort | cmp - "$out/stored"
	[ "$(synod -q log -r "$top" --from "$good" -n 1 | cut -d ' ' -f 1)" = "$good" ]
	says 1 synod log -r / --from "$good" # the versions are only a part of that history
	said 'the history begins at revision'
	synod -q put "$top/lives" x --ttl 1h
	synod --json log -r "$top" | jq -se '.[-1] | (.path | endswith("/lives")) and (has("user") | not)'
	says 0 synod versions forget --force "$top"
	is db/host db1 --at "$good"

	# The pages of a long value become free pages.
	printf 'long-secret %.0s' {1..2000} | synod -q put "$top/long"
	synod -q backup "$out/before.db"
	synod -q put "$top/long" replaced
	synod -q versions forget "$top/long"
	synod -q backup "$out/after.db"
	has "$out/before.db" long-secret
	exits 1 has "$out/after.db" long-secret
	synod -q backup --verify "$out/after.db"

	synod -q access disable
	says 1 as_user ann synod versions forget "$top/a"
	said 'erasing old values needs'
	says 0 as_user ann synod --access-key "$ENSEMBLE_DIR/a/access.key" versions forget "$top/a"
}

doctor_reports() {
	synod doctor >"$out/said" || true
	said '^ok  */config: versions: .* of 64.0 MiB, back to revision'
}

ENSEMBLE_GATEWAYS=yes
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
base=$ENSEMBLE_DIR out=$ENSEMBLE_DIR
synod -q create /config
ensemble_user ann read,write,create,delete,history /config
ensemble_user writer read,write,create,delete,watch /config
ensemble_user auditor read,history /config
parts_start restores_and_undoes times_and_authors permissions acls added_acl wrong_paths busy_node other_kinds unversioned_changes later_sync large_deletions exceeded_size doctor_reports
parts_wait
parts=()
parts_start forgetting
parts_wait
