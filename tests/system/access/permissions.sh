#!/usr/bin/env bash
# Permissions on leases, watches and history, through the command line, HTTP and Consul requests, at a
# follower and across a change of leader.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"

# responds STATUS MEMBER USER METHOD PATH
responds() {
	[ "$(member_curl "$2" "$3" "$5" -X "$4" -o "$out/body" -w '%{http_code}')" = "$1" ]
}

# renewal_gets STATUS USER MEMBER...: for the lease and for the Consul session.
renewal_gets() {
	local name
	for name in "${@:3}"; do
		until_true responds "$1" "$name" "$2" PUT "/v1/leases/$lease?ttl=3600"
		until_true responds "$1" "$name" "$2" PUT "/v1/session/renew/$session"
	done
}

set -x
ensemble_user ann read,write,create,delete,lock,watch /
ensemble_user bob read,write,create,delete,lock,watch /
ensemble_user web read,watch /app
ensemble_user nobody
until_true synod put -p /app/colour blue
leader=$(ensemble_leader)
others=()
for name in a b c; do
	[ "$name" = "$leader" ] || others+=("$name")
done
follower=${others[0]}

as_user web refuses 1 "user 'web' lacks the write permission on /app/colour" set /app/colour red
echo 'delete /app/colour' >"$out/script"
as_user web refuses 1 "user 'web' lacks the delete permission on /app/colour" txn <"$out/script"
as_user web refuses 1 "user 'web' lacks the admin permission on /" backup "$out/backup"
responds 403 "$follower" web GET /v1/tree/secret
has "$out/body" "user 'web' lacks the read permission on /secret"
as_user web refuses 1 "user 'web' lacks the admin permission on /app" access check ann /app
as_user web refuses 1 "user 'web' lacks the delete permission on /services/db/one" service remove db one
synod access grant web read,create,delete /queue
as_user web refuses 1 "user 'web' lacks the watch permission on /queue" queue work /queue -- true
synod access revoke web /queue
as_user nobody refuses 1 "user 'nobody' lacks .* which a lease needs" lease grant 60

synod access grant bob read /elsewhere 2>&1 | exits 1 has - 'no password, token or role has this name' # bob has only a certificate
synod access grant bbo read /elsewhere 2>&1 | has - 'no password, token or role has this name'
as_user web synod log /app/colour >"$out/log" 2>&1
has "$out/log" blue
exits 1 has "$out/log" withheld
synod access grant web read,watch /app/colour
as_user web refuses 1 "withheld from user 'web'" log /app/colour
synod -q put /app/colour green
as_user web synod log /app/colour >"$out/log" 2>&1
has "$out/log" "withheld from user 'web'"
has "$out/log" green
exits 1 has "$out/log" blue
synod -q put /app/colour blue

as_user web spawn watch watch --initial -r /app
until_true has "$out/watch" blue
synod access grant web read /app
until_true has "$out/watch" "user 'web' lacks the watch permission on /app"
ends 1 "$pid"

# The lock permission suffices to wait for a lock, and a waiter that loses it is told so.
waits() {
	synod locks /job | grep -q waits
}
ensemble_user locker lock /job
spawn holder lock /job -- sh -c "touch $out/held; while [ -e $out/held ]; do sleep 0.05; done"
until_true test -e "$out/held"
as_user locker spawn denied lock /job -- true
until_true waits
synod access revoke locker /job
ends 1 "$pid"
has "$out/denied" DENIED
synod access grant locker lock /job
as_user locker spawn granted lock /job -- touch "$out/ran"
until_true waits
rm "$out/held"
ends 0 "$pid"
[ -e "$out/ran" ]

# A released lock gives way to a user who may lock it, and whose other rules do not matter.
synod lock /job/part -- true
synod access grant locker none /job/secret
as_user locker synod lock /job -- true
synod lock /job/secret -- true
as_user locker refuses 2 NOT_A_LOCK lock /job -- true

# Only a release by the lease's own user skips the lock delay.
lease=$(as_user ann synod lease grant 3600)
for user in ann admin; do
	responds 200 "$follower" ann PUT "/v1/locks/delayed?lease=$lease&delay=600&wait=0"
	responds 404 "$follower" bob DELETE "/v1/locks/delayed?lease=$lease"
	responds 200 "$follower" "$user" DELETE "/v1/locks/delayed?lease=$lease"
done
responds 423 "$follower" ann PUT "/v1/locks/delayed?lease=$lease&wait=0"
# The delay outlasts the lock's node, where other users can neither remove nor see it.
as_user bob synod delete /delayed
as_user bob refuses 1 DENIED delete '/consul/keys/delayed/!delay'
as_user web refuses 1 DENIED stat '/consul/keys/delayed/!delay'
responds 423 "$follower" ann PUT "/v1/locks/delayed?lease=$lease&wait=0"

# A user's leases count as sessions, and a refusal does not block later writes.
ensemble_user few create,write /few
synod put -p /synod/access/limits/one watches=1 # for below: in force once the next one is
synod put -p /synod/access/limits/few sessions=3
is_limited() {
	as_user few synod -e "${MEMBER_CLIENTS[$follower]}" lease grant 3600 2>&1 | grep -q 'LIMIT'
}
until_true is_limited
for id in $(as_user few synod lease ls | awk 'NR > 1 { print $1 }'); do
	synod lease revoke "$id"
done
until_true responds 201 "$follower" few POST '/v1/leases?ttl=3600'
until_true responds 409 "$follower" few POST '/v1/leases?ttl=3600'
has "$out/body" few
responds 201 "$follower" few PUT /v1/tree/few

# A watch that the member ends no longer counts against the limit, although its connection stays open.
ensemble_user one
for round in 1 2 3; do
	synod access grant one read,watch /app
	member_curl "$follower" one '/v1/watch/app/colour?initial&data' -N >"$out/stream-$round" &
	pid=$!
	until_true has "$out/stream-$round" /app/colour
	synod access revoke one /app
	until_true has "$out/stream-$round" "user 'one' lacks the read,watch permissions on /app/colour"
	wait "$pid"
done

lease=$(as_user ann synod lease grant 3600)
session=$(member_curl a ann /v1/session/create -f -X PUT -d '{"TTL": "1h"}' | sed -E 's/.*"ID": ?"([^"]*)".*/\1/')
renewal_gets 200 ann "$leader" "$follower"
renewal_gets 200 admin "$follower"
renewal_gets 404 bob "$leader" "$follower"
has "$ENSEMBLE_DIR/$leader.log" "user 'bob' lacks the write permission on /synod/leases/ann" ||
	[ "$(ensemble_leader)" != "$leader" ]
as_user bob refuses 3 'belongs to another user' lease revoke "$lease"
as_user bob refuses 3 'belongs to another user' put --lease "$lease" /attached x
responds 404 "$follower" bob PUT "/v1/locks/other?lease=$lease"
responds 404 "$follower" bob GET "/v1/sessions/$lease"

synod access grant bob write /synod/leases/ann
renewal_gets 200 bob "$leader" "$follower"
member_kill "$leader"
renewal_gets 200 bob "${others[@]}"
synod access revoke bob /synod/leases/ann
renewal_gets 404 bob "${others[@]}"
renewal_gets 200 ann "${others[@]}"
