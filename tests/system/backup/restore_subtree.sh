#!/usr/bin/env bash
# `synod restore` undoes a delete in a running ensemble with TLS and access control.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool jq jq
need_tool xz xz-utils
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() { tail -n 30 "$out/report"; }

same() { [ "$1" = "$2" ] || fail "'$1' instead of '$2'"; }
http() { member_curl a admin "/v1/$1" -f --noproxy '*' "${@:2}"; }
key() { http "kv/$1" | jq -c '.[0] | [(.Value | @base64d), .Flags, .Session]'; }
field() { synod stat "$2" | sed -n "s/^$1: //p"; }
take_backup() { setup_synod -q backup --force "$backup"; }
# restore CODE ARGUMENT...
restore() { exits "$1" synod restore "$backup" "${@:2}" >"$out/report" 2>&1; }
reported() { has "$out/report" "$1"; }
# hold KEY BEHAVIOR
hold() { http "kv/$1?acquire=$(http session/create -X PUT -d "{\"Behavior\": \"$2\", \"Checks\": []}" | jq -r .ID)" -X PUT -d holder; }

nodes_return_with_their_metadata() {
	local last
	synod -q create --acl world:anyone:cr /top 'an ancestor'
	synod -q txn <<<'put -p /top/app/plain old ; put /top/app/empty "" ; put /top/sibling x ; create -p -s /top/app/queue/job- 1'
	synod -q create --acl ip:192.0.2.1:r /top/app/secret s3cret
	synod -q put /top/app/secret/child x
	synod -q put --ttl 600 /top/app/ttl x
	synod -q create --container /top/app/container
	synod -q put --lease "$lease" /top/app/leased x
	http 'kv/top/app/flagged?flags=42' -X PUT -d value
	hold top/app/held release
	hold top/app/leader delete
	http "locks/top/app/lock?lease=$lease" -X PUT
	take_backup
	last=$(synod create -s /top/app/queue/job-)
	synod -q delete -r /top

	restore 0 --dry-run /top/app
	exits 3 synod stat /top
	head -n -1 "$out/report" >"$out/planned"
	restore 0 /top/app
	head -n -1 "$out/report" | diff "$out/planned" -
	cat "$out/report"
	reported '^skip  */top/app/leased: it belonged to a lease'
	reported '^create  */top/app/held: without its lock'
	same "$(synod ls /top) $(synod acl get /top)" 'app world:anyone:cr'
	same "$(synod ls /top/app | xargs)" 'container empty flagged held plain queue secret ttl'
	same "$(synod acl get /top/app/secret) $(field access_version /top/app/secret)" 'ip:192.0.2.1:r 0'
	same "$(field ttl_ms /top/app/ttl) $(field kind /top/app/container)" '600000 container'
	same "$(field data_size /top/app/empty) $(field data_size /top/app)" '0 none'
	same "$(key top/app/flagged) $(key top/app/held)" '["value",42,null] ["holder",0,null]'
	[[ $(synod create -s /top/app/queue/job-) > $last ]]
	restore 0 /top/app
	reported ': 0 created, 4 skipped, 11 unchanged$'

	# A client has created the queue again, with a counter that starts at 0.
	last=$(synod create -s /top/app/queue/job-)
	synod -q txn <<<'delete -r /top/app/queue ; put /top/app/queue mine'
	restore 4 /top/app/queue
	same "$(synod get /top/app/queue)" mine
	[[ $(synod create -s /top/app/queue/job-) > $last ]]
}

counters_jump_only_where_they_name_children() {
	local last
	synod -q txn <<<'put -p /counted/parent v ; put /counted/file v ; put /counted/item+data-1 v ; put /counted/item+data-1/n ""'
	synod -q delete /counted/item+data-1/n
	synod -q create --container /counted/container v
	take_backup
	last=$(synod create -s /counted/parent/job-)
	synod -q delete -r /counted
	restore 0 /counted
	[[ $(synod create -s /counted/parent/job-) > $last ]]
	same "$(field sequence /counted/item+data-1) $(field sequence /counted/container)" '1 0'
	synod -q delete -r /counted/parent/"$(synod ls /counted/parent)"
	synod -q export /counted "$out/counted"
	same "$(cat "$out/counted/file")" v
	has "$out/counted/parent/.synod-node" '^sequence: '
	synod -q delete -r /counted
}

claimed_items_are_not_duplicated() {
	synod -q txn <<<'put -p /live/item-0000000000 claimed ; put /live/item-0000000001 lost'
	take_backup
	synod -q txn <<<'delete /live/item-0000000000 ; put /live/item+data-0000000000 claimed ; delete /live/item-0000000001'
	restore 0 /live
	reported '^skip  */live/item-0000000000: .*claimed'
	same "$(synod ls /live | xargs)" 'item+data-0000000000 item-0000000001'
	synod -q delete -r /live
}

only_overwrite_replaces_nodes() {
	synod -q put --ttl 600 /top/app/plain new
	synod -q acl set /top/app/secret ip:192.0.2.2:r
	http 'kv/top/app/flagged?flags=7' -X PUT -d value
	synod -q put --lease "$lease" /top/app/empty owned
	synod -q put /top/app/held changed
	synod -q put /top changed
	synod --json dump /top/app | jq -c '[.path, .data, .stat]' >"$out/before"
	restore 4 /top/app
	reported '^keep  */top/app/plain: different value, different kind'
	restore 0 --dry-run --overwrite /top/app
	reported '^replace /top/app/secret: ACL'
	synod --json dump /top/app | jq -c '[.path, .data, .stat]' | diff "$out/before" -

	hold top/app/held release
	synod -q put /top/app/held successor
	restore 4 --overwrite /top/app
	reported ' 4 replaced, 2 kept'
	same "$(synod get /top/app/plain) $(field kind /top/app/plain)" 'old persistent'
	same "$(synod acl get /top/app/secret) $(key top/app/flagged)" 'ip:192.0.2.1:r ["value",42,null]'
	same "$(synod get /top/app/empty) $(synod get /top/app/held) $(synod get /top)" 'owned successor changed'
}

parents_of_locks_return_only_for_other_nodes() {
	for name in unused/deep used/deep; do http "locks/nested/$name/lock?lease=$lease" -X PUT; done
	synod -q put /nested/used/deep/value x
	take_backup
	synod -q delete -r /nested
	restore 0 /nested
	reported ': 4 created, 4 skipped$'
	same "$(synod ls /nested) $(synod get /nested/used/deep/value)" 'used x'
	synod lock /nested/unused -- true
}

permissions_apply_and_do_not_return() {
	ensemble_user ann read,write,create /top/app
	take_backup
	synod -q delete -r /top/app
	as_user ann restore 1 /top/app
	reported '^fail  */top/app/secret/child'
	same "$(synod get /top/app/plain)" old
	exits 3 synod get /top/app/flagged # not without its flags, which need the admin permission
	synod -q access revoke ann /top/app
	restore 0 /
	reported '^skip  */synod: '
	same "$(key top/app/flagged)" '["value",42,null]'
	exits 1 as_user ann synod get /top/app/plain
	refuses 2 RESERVED restore "$backup" /synod/access
}

has_health() { synod resolve web --health "$2" | grep -w "$1"; }

# The instance "remote" runs on another host, and registers a check of localhost.
checks_run_again() {
	local host
	member_spawn web unshare --net python3 -u -c 'import http.server as h, socketserver
class Handler(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if (self.headers["Host"], self.headers["X-Key"]) == ("localhost:8080", "k") else 403)
        self.end_headers()
print("ready")
socketserver.TCPServer(("", 8080), Handler).serve_forever()'
	until_true has "$out/web.log" ready
	host=(nsenter --net --target "${MEMBER_PID[web]}")
	ip link add web master hosts up type veth peer name eth0 netns "${MEMBER_PID[web]}"
	"${host[@]}" sh -c 'ip address add 10.77.0.2/24 dev eth0 && ip link set eth0 up'
	"${host[@]}" "$ENSEMBLE_SYNOD" -q service add web --id remote --port 8080 --check http://localhost:8080/ \
		--header X-Key:k --check-interval 1
	synod -q service add web --id reported --port 81 --check ttl:600 --initial-status passing
	synod -q acl set /services/web/remote world:anyone:r
	synod -q service brake web 50
	spawn running register web --id running --port 82
	until_true has_health running passing
	until_true has_health remote passing
	take_backup
	synod -q delete -r /services
	ends 6 "$pid"

	restore 0 /services
	cat "$out/report"
	reported 'restart their programs'
	same "$(synod ls /services/web | xargs) $(synod acl get /services/web/remote)" 'remote reported world:anyone:r'
	has_health reported starting
	synod -q service report web reported passing
	until_true has_health remote passing
	restore 0 /services
	reported ': 0 created, 1 skipped, 4 unchanged$'
	restore 0 --overwrite /services
	has_health reported passing
	has_health remote passing

	# This is what an interruption between the two writes of an instance leaves.
	synod -q delete /services/web/remote
	synod -q create --acl world:anyone:r /services/web/remote
	restore 0 /services/web/remote
	until_true has_health remote passing
	member_kill web
	until_true has_health remote critical
}

# The two runs at the end race for each node, and only one may create it.
large_restore_resumes() {
	local before left
	seq -f 'put -p /large/a-name-that-fills-the-pipe/%05g x' 6000 | setup_synod txn >/dev/null
	for name in {1..9}; do head -c 1048576 /dev/urandom | setup_synod -q put "/large/$name"; done
	before=$(setup_synod dump -0 /large | cksum)
	take_backup
	synod -q delete -r /large
	env --default-signal=PIPE "$SYNOD_BIN/synod" restore "$backup" /large | grep -m 1 /00001
	left=$((6000 - $(field children /large/a-name-that-fills-the-pipe)))
	[ "$left" -gt 0 ]
	spawn first --json restore "$backup" /large
	synod --json restore - /large <"$backup" >"$out/second"
	ends 0 "$pid"
	same "$(tail -qn 1 "$out/first" "$out/second" | jq -s 'map(.created) | add')" "$left"
	same "$(setup_synod dump -0 /large | cksum)" "$before"
}

bad_input_changes_nothing() {
	synod -q delete -r /top
	refuses 3 'the backup has no such node' restore "$backup" /top/missing
	refuses 2 BAD_PATH restore "$backup" /top/
	LC_ALL=C sed -i s/s3cret/s4cret/g "$backup"
	restore 1 /top
	reported CORRUPT
	truncate -s 20000 "$backup"
	restore 1 /top
	exits 3 synod stat /top
}

backups_of_every_release() {
	local archive name
	for archive in tests/data/*/backup.tar.xz; do
		rm -rf "$backup"
		tar -xJf "$archive" -C "$out" backup
		# The first release had only exports, in which lock holders look like persistent nodes.
		[ -f "$backup" ] || { refuses 2 'synod import' restore "$backup" /app && continue; }
		for name in $(synod ls / | grep -vx 'synod\|consul'); do synod -q delete -r "/$name"; done
		restore 0 /
		cat "$out/report"
		same "$(synod get /large | cksum)" "$(seq 5000 | cksum)"
		same "$(key kv/flagged) $(key kv/locked)" '["with flags",42,null] ["held",0,null]'
		same "$(field kind /app/ttl) $(synod ls /sessions)" 'ttl '
		[[ $archive != */0.2.0/* ]] || continue
		same "$(synod acl get /acl/protected)" 'ip:192.0.2.0/24:r,world:anyone:a'
		reported '/services/jobs/probed: 1 check definition'
	done
}

# Release 0.2.0 stored the key "old/" at this path, where it stays until it is deleted.
old_folder_key_returns() {
	synod -q txn <<<'put -p /consul/keys/old/!folder v ; put /consul/keys/old/!folder/!flags 5'
	take_backup
	http kv/old/ -X DELETE
	restore 0 /old
	same "$(key old/)" '["v",5,null]'
	http kv/old/ -X DELETE
	http kv/old/ -X PUT -d new
	restore 4 /old
	same "$(key old/)" '["new",0,null]'
}

# The backup's ensemble has access control, and the other one has none at first.
another_ensemble_keeps_tokens_and_protection() {
	local token other
	other=127.0.0.1:$(free_port)
	at_other() { env -u SYNOD_CREDENTIALS "$ENSEMBLE_SYNOD" -e "$other" "$@"; }
	member_spawn other "$SYNOD_BIN/synodd" --data "$out/other" --name other --peers "other=127.0.0.1:$(free_port)" --clients "$other"
	synod -q put -p /moved/secret x
	token=$(synod lock /moved/lock -- printenv SYNOD_LOCK_TOKEN)
	take_backup
	restore 0 --json /moved
	reported '"raises_revision":false'

	until_true at_other put /started yes
	exits 2 at_other restore "$backup" /moved
	at_other restore --force --dry-run "$backup" /moved | grep '^raise '
	[ "$(at_other lock /moved/lock -- printenv SYNOD_LOCK_TOKEN)" -lt "$token" ]
	at_other -q user add admin <<<'correct horse battery'
	at_other -q access grant admin admin /
	at_other -q access grant everyone read,write,create,delete,lock /
	at_other -q access enable --force
	exits 1 at_other restore "$backup" /moved # it may not raise the revision
	exits 3 at_other get /moved/secret
	at_other --access-key "$out/other/access.key" restore "$backup" /moved
	[ "$(at_other lock /moved/lock -- printenv SYNOD_LOCK_TOKEN)" -gt "$token" ]
}

ENSEMBLE_GATEWAYS=yes
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR backup=$ENSEMBLE_DIR/backup
lease=$(synod lease grant 3600)
nodes_return_with_their_metadata
only_overwrite_replaces_nodes
permissions_apply_and_do_not_return
bad_input_changes_nothing
parents_of_locks_return_only_for_other_nodes
checks_run_again
counters_jump_only_where_they_name_children
claimed_items_are_not_duplicated
old_folder_key_returns
backups_of_every_release
large_restore_resumes
another_ensemble_keeps_tokens_and_protection
