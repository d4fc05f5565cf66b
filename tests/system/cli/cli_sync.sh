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
	said '^update /files/db (.*, ACL removed)$'
	said '^update /files (.*, ACL)$'
	[ "$(synod acl get "$top/db")" = world:anyone:cdrwa ]
	synod -q acl set "$top/db" world:anyone:rwa
	stops 0 '^0 created, 0 updated'

	synod -q quota set "$top" --nodes 20
	touch "$dir"/{1..20}
	printf other >"$dir/a"
	stops 1 QUOTA
}

mistyped_metadata() {
	local line
	start mistyped
	printf '# owner: ann\n\n  # %0100d\nformat 2\nacl:\tworld:anyone:ra \n' 0 >"$dir/db/.synod-node"
	syncs 0
	for line in '  acl: ' 'ACL: ' 'acl = ' 'acls: ' 'acl '; do
		printf 'format 2\n%sworld:anyone:ra\n' "$line" >"$dir/db/.synod-node"
		stops 1 'db/.synod-node: not imported: line 2: '
	done
	[ "$(synod acl get "$top/db")" = world:anyone:ra ]
	echo 'ACL: world:anyone:a' >"$dir/db/.synod-node"
	exits 1 synod -q import "$dir" /plain 2>"$out/said"
	exits 3 synod stat /plain/db 2>/dev/null # it would be open
	for line in '' $'\n' '# owner: ann' 'format 2'; do
		printf %s "$line" >"$dir/db/.synod-node"
		stops 1 'db/.synod-node: not imported: the file has no setting'
	done
	ln -sf missing "$dir/db/.synod-node"
	exits 1 synod -q import --follow --skip-invalid "$dir" /plain 2>"$out/said"
	exits 3 synod stat /plain/db 2>/dev/null
	rm "$dir/db/.synod-node"
	echo 'format 4' >"$dir/db/.synod-node"
	stops 1 'unknown format'
	echo 'ttl_ms: 5000' >"$dir/db/.synod-node"
	stops 1 'only persistent nodes'
	echo 'flags: 1' >"$dir/db/.synod-node"
	stops 1 'need a file .synod-data'
}

misnamed_metadata() {
	local name real
	start misnamed
	echo 'acl: world:anyone:rwa' >"$dir/db/.synod-node"
	printf value >"$dir/db/.synod-data"
	syncs 0
	for name in .synod-node.txt .Synod-Node .synod_node .synod-mode .synod-data.txt .SYNOD_DATA '#.synod-data#'; do
		case $name in *ode*) real=.synod-node ;; *) real=.synod-data ;; esac
		mv "$dir/db/$real" "$dir/db/$name"
		stops 1 "db/$name: not imported: its name resembles $real"
		stops 1 "db/$name: not imported" --follow --force --overwrite
		exits 1 synod -q import --skip-invalid "$dir" /misnamed-copy 2>"$out/said"
		said "db/$name: not imported: its name resembles $real"
		exits 3 synod stat /misnamed-copy/db 2>/dev/null
		mv "$dir/db/$name" "$dir/db/$real"
	done
	touch "$dir"/db/{..synod-node.swp,.synod-node~,.synod-data.orig} "$dir"/{.gitignore,.synod,.node,.synod-=node}
	syncs 0
	syncs 0 --follow
	[ "$(synod acl get "$top/db")" = world:anyone:rwa ]
	# As a child, a copy of the value would not have the ACL.
	echo 'acl: world:anyone:cr' >"$dir/db/.synod-node"
	touch "$dir"/db/{synod-data,eu.synod-node1,.synod-=.synod-node.txt,'#.synod-data#','Copy of .synod-data','.synod-=_.synod-data'}
	exits 1 synod -q import "$dir" /misnamed-copy 2>"$out/said"
	said 'db/.synod-data.orig: not imported: .*.synod-='
	[ "$(synod ls /misnamed-copy/db | xargs)" = '.synod-node.txt _.synod-data eu.synod-node1 host port synod-data' ]
	[ "$(synod acl get /misnamed-copy/db)" = world:anyone:cr ]
	synod -q export /misnamed-copy "$out/misnamed-copy"
	[ -e "$out/misnamed-copy/db/.synod-=_.synod-data" ]
}

incomplete_directories() {
	mkdir -p "$out/clone"
	start clone/site
	mkdir "$dir/.synod-=.config"
	printf x | tee "$dir/.synod-=.env" >"$dir/.synod-=.config/x"
	syncs 0
	mv "$dir/.synod-=.env" "$dir/.env" # as 0.10.0 exported them
	mv "$dir/.synod-=.config" "$dir/.config"
	stops 1 'would delete 3 nodes' --force --overwrite
	said '/.config/x: .*starts with a dot'
	rm -r "$dir"/{.env,.config}
	syncs 0
	gone .env

	printf 'version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 3\n' >"$dir/a"
	stops 1 '/a: .*Git LFS'
	printf 'version https://git-lfs.github.com/spec/v1 is a first line\n' >"$dir/a"

	touch "$out/clone/.gitmodules"
	mkdir "$dir/new"
	syncs 0
	rm "$dir"/db/*
	stops 1 '/db/host: .*submodule' --force
	touch "$dir/db/.gitkeep"
	stops 1 '^delete /clone/site/db/host' --dry-run
	exits 1 has "$out/said" submodule
	rm "$out/clone/.gitmodules" "$dir/db/.gitkeep"
	syncs 0
	gone db/host
}

# The files are as in a ConfigMap's volume.  A sync measures the subtree when it has read 2 MiB, which is between a and z.
changing_directories() {
	dir=$out/volume top=/volume
	mkdir -p "$dir"/..{old,new}
	for version in old new; do
		printf %s $version | tee "$dir/..$version/a" >"$dir/..$version/z"
		truncate -s 1000000 "$dir/..$version"/m{1,2,3}
	done
	ln -s ..old "$dir/..data"
	ln -s ..data/{a,m1,m2,m3,z} "$dir"
	synod -q import --follow "$dir" $top
	[ "$(synod ls $top | xargs)" = 'a m1 m2 m3 z' ]
	syncs 0 --follow
	RACE_AT=$top races 0 "ln -sfn ..new $dir/..data" --follow
	is a new
	is z new
	rm "$dir"/m?
	syncs 0 --follow --force
	ln -s /proc/sys/kernel/random/uuid "$dir/restless"
	stops 1 'kept changing' --follow
}

# Only the refusal is reported, because the walk ends before the last file.
oversized_directories() {
	start oversized
	truncate -s 1000000 "$dir"/large{1..4}
	mkfifo "$dir/z"
	stops 2 '2 MiB'
	rm "$dir"/large?
	(cd "$dir" && seq 10020 | xargs touch)
	stops 2 '10,000 operations'
	said 'synod import'
	rm -r "$dir"
	mkdir "$dir"
	{ echo 'synod import --sync, format 1, read at revision 1' && seq 10000; } | synod -q put "$top/.synod-sync" -
	stops 2 'remove the files in several steps' --force
}

flags() {
	member_curl one admin "/v1/kv$top/$1" -f | jq '.[0].Flags'
}

consul_flags() {
	start flagged
	for key in a b; do member_curl one admin "/v1/kv$top/$key?flags=7" -f -o /dev/null -X PUT -d db1; done
	syncs 0
	[ "$(flags a)" = 7 ] # no sync has set them
	rm "$dir/b"
	mkdir "$dir/b"
	printf db1 >"$dir/b/.synod-data"
	printf 'format 3\nflags: 8\n' >"$dir/b/.synod-node"
	syncs 0
	said '^update /flagged/b (3 B -> 3 B, flags 8)$'
	member_curl one admin "/v1/kv$top/b?flags=9" -f -o /dev/null -X PUT -d db1
	stops 4 '/flagged/b: changed since the last sync'
	exits 1 synod -q import --compare "$dir" "$top" 2>"$out/said"
	said '/flagged/b: .*differ in their Consul flags'
	rm "$dir/b/.synod-node"
	syncs 0 --overwrite
	[ "$(flags a) $(flags b)" = '7 0' ]
}

restores() {
	start restored
	synod -q backup "$out/backup"
	touch "$dir/added"
	syncs 0
	synod restore --overwrite "$out/backup" "$top" >"$out/said"
	said '^skip  */restored/.synod-sync'
	rm "$dir/added"
	syncs 0
	gone added
	synod -q delete -r "$top"
	synod -q restore "$out/backup" "$top"
	rm "$dir/a"
	syncs 0 --overwrite
	gone a
}

# Without access control, ACLs bind every client.
read_only_keys_get_their_flags() {
	start readonly
	mkdir "$dir/key"
	printf v >"$dir/key/.synod-data"
	printf 'format 3\nflags: 9\nacl: world:anyone:r\n' >"$dir/key/.synod-node"
	syncs 0
	synod -q backup --force "$out/backup"
	synod -q delete -r "$top"
	synod -q restore "$out/backup" "$top"
	[ "$(flags key) $(synod acl get "$top/key") $(field access_version key)" = '9 world:anyone:r 0' ]
	exits 1 synod put "/consul/keys$top/key/!flags" 1 2>/dev/null
	synod -q txn <<<"delete $top/key ; put $top/key other"
	synod -q restore --overwrite "$out/backup" "$top"
	[ "$(flags key) $(synod acl get "$top/key")" = '9 world:anyone:r' ]
	top=/imported
	synod -q import "$dir" $top
	[ "$(flags key)" = 9 ]

	# The layout of an export of / by 0.10.0.
	top=/before-consul
	mkdir -p "$out/root"{,/consul/keys}$top/key
	printf v >"$out/root$top/key/.synod-data"
	echo 'acl: world:anyone:r' >"$out/root$top/key/.synod-node"
	printf 9 >"$out/root/consul/keys$top/key/!flags"
	synod -q import "$out/root" /
	[ "$(flags key) $(synod acl get $top/key)" = '9 world:anyone:r' ]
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
mistyped_metadata
misnamed_metadata
incomplete_directories
changing_directories
oversized_directories
consul_flags
restores
read_only_keys_get_their_flags
concurrent_writes
