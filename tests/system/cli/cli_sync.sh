#!/usr/bin/env bash
# `synod import --sync`: one transaction, deletions, and everything that must stop it.
# test: suite=check
set -eu
ENSEMBLE_SECURE=no # sync_conflict.py reads the requests
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

unprivileged=()
[ "$(id -u)" != 0 ] || unprivileged=(setpriv --bounding-set '-dac_override,-dac_read_search')

# start NAME: $dir and $top, in step, with the files db/host, db/port, a, b and c.
start() {
	dir=$out/$1 top=/$1
	mkdir -p "$dir/db"
	printf db1 | tee "$dir"/{a,b,c} >"$dir/db/host"
	printf 5432 >"$dir/db/port"
	syncs 0
}

# syncs CODE OPTION...
syncs() {
	exits "$1" synod import --sync "${@:2}" "$dir" "$top" >"$out/said" 2>&1
}

said() {
	has "$out/said" "$1" || fail "not '$1' but: $(cat "$out/said")"
}

# stops CODE PATTERN OPTION...: the sync changes nothing.
stops() {
	synod dump "$top" >"$out/before"
	syncs "$1" "${@:3}"
	said "$2"
	synod dump "$top" | cmp - "$out/before"
}

is() {
	[ "$(synod get "$top/$1")" = "$2" ] || fail "$top/$1 is not $2"
}

gone() {
	exits 3 synod stat "$top/$1" 2>/dev/null
}

field() { # field NAME PATH
	synod stat "$top/$2" | sed -n "s/^$1: //p"
}

# races CODE COMMAND OPTION...
races() {
	PATH=$SYNOD_BIN:$PATH PYTHONPATH=tests/support exits "$1" python3 -B tests/system/cli/sync_conflict.py \
		"$SYNOD_BIN/synod" "$ENDPOINTS" "${@:2}" "$dir" "$top" >"$out/said" 2>&1
}

deploy_and_roll_back() {
	start deploy
	cp -r "$dir" "$out/first"
	stops 0 '^0 created, 0 updated, 0 deleted'
	stops 0 '^dry run: 0 created' --dry-run
	printf secret >"$dir/db/host"
	printf 6432 >"$dir/db/port"
	rm "$dir/a" "$dir/b"
	mkdir "$dir/a"
	: >"$dir/a/empty"
	stops 1 '^update /deploy/db/host (3 B -> 6 B)$' --dry-run
	exits 1 has "$out/said" secret
	stops 1 '^  +secret' --dry-run --diff
	stops 1 '"action":"delete","path":"/deploy/b"' --dry-run --json
	exits 1 has "$out/said" secret
	syncs 0
	said '^1 created, 3 updated, 1 deleted'
	[ "$(for node in db/host db/port a a/empty; do field modified $node; done | sort -u | wc -l)" = 1 ]
	[ "$(field version c)" = 0 ]
	gone b
	synod -q import --compare "$dir" "$top"
	dir=$out/first
	syncs 0
	gone a/empty
	is a db1
	is db/host db1

	start exported
	synod -q export "$top" "$out/copy"
	diff -r "$dir" "$out/copy"
}

manual_edits() {
	start edits
	synod -q put "$top/a" hotfix
	printf new >"$dir/b"
	stops 4 '/edits/a: changed since the last sync'
	stops 4 '^  -hotfix' --dry-run --diff
	rm "$dir/a"
	stops 4 '/edits/a: changed since the last sync'
	printf hotfix >"$dir/a"
	syncs 0

	# The files catch up with an edit, although no node has to change.
	synod -q put "$top/a" again
	printf again >"$dir/a"
	syncs 0 --dry-run
	syncs 0
	printf later >"$dir/a"
	syncs 0

	synod -q delete "$top/c"
	stops 4 '/edits/c: deleted since the last sync'
	synod -q put "$top/new" theirs
	printf ours >"$dir/new"
	stops 4 '/edits/new: differs from its file, and no sync wrote it'
	syncs 0 --overwrite
	is new ours
	is c db1

	synod -q put "$top/.synod-sync" nonsense
	stops 4 'does not hold the list' --overwrite --force
	synod -q delete "$top/.synod-sync"
	rm "$dir/a"
	syncs 0
	is a later
	rm "$dir/b"
	syncs 0
	gone b
}

other_nodes() {
	start others
	synod -q put -p "$top/db/theirs/x" 1
	synod -q put --ttl 3600 "$top/a" db1
	printf changed >"$dir/a"
	stops 4 '/others/a: .*it has a TTL' --overwrite --force
	rm "$dir/a"
	synod -q put --lease "$(synod lease grant 3600)" "$top/b" db1
	member_curl one admin "/v1/kv/others/c?acquire=$(member_curl one admin /v1/session/create -X PUT | cut -d'"' -f4)" \
		-f -X PUT -d db1 | grep -q true
	rm -r "$dir"/{b,c,db}
	synod lock "$top/db/lock" -- "$SYNOD_BIN/synod" import --sync --overwrite --force "$dir" "$top" >"$out/said"
	said '^keep /others/db: it has children'
	said '^keep /others/db/lock: no sync wrote it'
	said '^keep /others/c: a session or lease owns it'
	gone db/host
	is db/theirs/x 1
	for node in a b c; do is $node db1; done
	synod -q delete -r "$top/db/theirs"
	synod -q delete -r "$top/db/lock" 2>/dev/null || true
	syncs 0
	gone db
}

wrong_places() {
	start places
	dir=$out/nothing
	stops 1 'No such file'
	mkdir "$dir"
	stops 4 "lacks 6 of the last sync's 6 paths" --overwrite
	for path in / /synod/x /services /consul/kv; do refuses 2 'cannot manage' import --sync "$dir" $path; done
	refuses 4 'a path above' import --sync "$dir" "$top/db/deeper"
	synod -q import --sync "$dir" /outer/inner
	refuses 4 'a part of the subtree' import --sync "$dir" /outer
	refuses 2 'cannot be used with --sync' import --sync --skip-large "$dir" "$top"
	refuses 2 'requires --sync' import --dry-run "$dir" "$top"
	syncs 0 --force
	gone db
}

files() {
	start files
	mkdir -p "$dir/.github/workflows" "$dir/.git"
	ln -s missing "$dir/.link"
	printf x | tee "$dir/.gitignore" "$dir/db/.synod-data" >"$dir/.synod-=.env"
	syncs 0
	said '^skipped: 4 '
	gone .github
	is .env x
	is db x

	printf changed >"$dir/a"
	ln -sf a "$dir/b"
	stops 1 'b: not imported: a symbolic link'
	syncs 0 --follow
	is b changed
	rm "$dir/b"
	printf x >"$dir/b"
	for unreadable in b db; do
		chmod 0 "$dir/$unreadable"
		exits 1 "${unprivileged[@]}" "$SYNOD_BIN/synod" import --sync --force "$dir" "$top" 2>"$out/said"
		said 'not imported: Permission denied'
		chmod 700 "$dir/$unreadable"
	done
	is b changed
	rm "$dir/b"
	mkfifo "$dir/b"
	stops 1 'not a regular file'
	rm "$dir/b"
	truncate -s 1048577 "$dir/b"
	stops 1 'larger than 1 MiB'
	truncate -s 1000000 "$dir"/{a,b,c}
	stops 2 '2 MiB' --dry-run
	stops 2 '2 MiB'
	truncate -s 1 "$dir"/{a,b,c}
	for name in $'bad\nname' .synod-=.synod-sync .synod-=a; do
		touch "$dir/$name"
		stops 1 'nothing was changed'
		rm "$dir/$name"
	done
	echo 'kind: container' >"$dir/db/.synod-node"
	stops 1 'only persistent nodes'

	printf 'sequence: 40\nformat 2\nacl: world:anyone:ra\n' >"$dir/db/.synod-node"
	printf new >"$dir/db/user"
	syncs 0
	[ "$(synod acl get "$top/db")" = world:anyone:ra ]
	[ "$(field sequence db)" -ge 40 ]
	stops 0 '^0 created, 0 updated'
	synod -q acl set "$top/db" world:anyone:rwa
	stops 4 '/files/db: has an ACL that no sync has set'
	syncs 0 --overwrite
	rm "$dir/db/.synod-node"
	printf 'acl: world:anyone:cdrw\n' >"$dir/.synod-node"
	syncs 0
	[ "$(synod acl get "$top/db")" = world:anyone:cdrwa ]
	synod -q acl set "$top/db" world:anyone:rwa
	stops 0 '^0 created, 0 updated'

	synod -q quota set "$top" --nodes 20
	touch "$dir"/{1..20}
	printf other >"$dir/a"
	stops 1 QUOTA
}

concurrent_writes() {
	start races
	printf new | tee "$dir/a" >"$dir/b"
	races 4 "synod -q delete $top/a; synod -q put $top/a recreated"
	is a recreated
	is b db1
	races 0 "synod -q put $top/b theirs" --overwrite
	is b new

	rm -r "$dir/db"
	races 0 "synod -q put $top/db/theirs 1"
	is db/theirs 1
	gone db/host

	# The transaction does not include c, but the next sync still notices the edit.
	printf newer >"$dir/a"
	races 0 "synod -q put $top/c hotfix"
	stops 4 '/races/c: changed since'
}

ensemble_start one
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
deploy_and_roll_back
manual_edits
other_nodes
wrong_places
files
concurrent_writes
