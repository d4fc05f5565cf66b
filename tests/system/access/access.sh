#!/usr/bin/env bash
# Users and rights as people meet them: from an open ensemble to a closed one, with the obvious mistakes, over
# the command line and HTTP; and back in after locking oneself out.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it starts with an open ensemble and enables access control itself
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http")
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
out=$ENSEMBLE_DIR/out
mkdir "$out"

# refuses WORDS COMMAND...: it fails, and says WORDS.
refuses() {
	local words=$1
	shift
	! "$@" >"$out/refused" 2>&1 </dev/null || fail "not refused: $*"
	grep -qF -- "$words" "$out/refused" || fail "$*: no \"$words\" in: $(cat "$out/refused")"
}

# prints WORDS COMMAND...: it succeeds, and says WORDS.
prints() {
	local words=$1
	shift
	"$@" >"$out/said" 2>&1 </dev/null || fail "$*: $(cat "$out/said")"
	grep -qF -- "$words" "$out/said" || fail "$*: no \"$words\" in: $(cat "$out/said")"
}

# status PATH [OPTION...]: what HTTP answers.
status() {
	curl -s -o "$out/body" -w '%{http_code}' "${@:2}" "http://$http$1"
}

as_ann=(env SYNOD_USER=ann SYNOD_PASSWORD='correct horse' synod)

set -x
synod set -p /app/config blue
synod set /secret red

# Consul without ACLs takes every token.
for path in '/v1/kv/app/config?raw' '/v1/kv/app/config?raw&token=unknown' /v1/status/leader /v1/catalog/services; do
	[ "$(status "$path" -H 'X-Consul-Token: unknown')" = 200 ]
done
[ "$(status /v1/kv/app/config -H 'Authorization: Bearer unknown')" = 200 ]
[ "$(status /v1/tree/app/config -H 'Authorization: Bearer unknown')" = 401 ]

# Nothing leaves an ensemble that would have no administrator.
refuses "synod user add" synod access enable
refuses "no password was given" synod user add ann
refuses "at least 8 characters" synod user add ann --file <(echo short)
refuses "more than one line" synod user add ann --file <(printf 'correct horse\nbattery\n')
refuses "at most 1024 bytes" synod user add ann --file <(head -c 2000 /dev/zero | tr '\0' x)
refuses "'': " synod user add ''
refuses "--ttl does not apply" synod user add guest --ttl 60 --file <(echo 'correct horse')
refuses "is reserved" synod user add everyone --file <(echo 'correct horse')
synod user add ann --file <(echo 'correct horse')
refuses "already exists" synod user add ann --file <(echo 'correct horse')
refuses "no such user" synod user passwd bob --file <(echo 'correct horse')
printf 'пароль из слов' | synod user add вера
refuses "would have no administrator" synod access enable

# Rules, in the wrong order and in the right one.
refuses "expected USER" synod access grant ann / admin
refuses "unknown permission" synod access grant ann everything /
refuses "PERMISSIONS is empty" synod access grant ann '' /app
synod access grant ann admin /
prints "no password, token or role has this name" synod access grant wbe read /app
refuses "is not a wildcard" synod access grant ann none '/app/secret-*'
refuses "is not a wildcard" synod access grant 'web-*' none /app
refuses "ends with a space" synod access grant ann none '/app/secret '
refuses "invisible character" synod access grant ann read $'/app/secret\xe3\x80\x80'
refuses "invisible character" synod access check $'ann\xe2\x80\x8e' /app
refuses "invisible character" synod role add readers 'ann '
refuses "invisible character" synod quota set $'/app\xe2\x80\xaf' --nodes 10
[ "$(status '/v1/access/app%E3%80%80?user=ann')" = 400 ]
[ "$(status '/v1/access/app%E3%80%80?user=ann&force')" = 200 ]
refuses "nothing cancels admin" synod access grant ann none /app/secret
[ "$(status '/v1/rules/app/secret?subject=ann' -X PUT -d '{"rights": []}')" = 400 ]
refuses "permissions of /NAME" synod access grant wbe none /consul/keys/app
refuses "no effect in /synod" synod access grant ann read /synod/access
synod access grant --force ann none '/app/secret-*'
synod access revoke ann '/app/secret-*'
synod access revoke wbe /app

# A role and the folder of a path's rules go with their last use, and so do those that an earlier release has left.
leftovers() { echo $(($(synod ls /synod/access/roles | wc -l) + $(synod ls /synod/access/rules | wc -l) - 1)); }
synod create -p /synod/access/roles/abandoned
synod role add guests вера
synod access grant guests read /lobby
synod role remove guests вера
[ "$(synod --json role ls)" = '[]' ]
[ "$(leftovers)" = 2 ] # the rule keeps the role's name taken
refuses "a role with this name" synod user token guests
synod access revoke guests /lobby
[ "$(leftovers)" = 0 ]
for subject in wbe everyone; do
	[ "$(status "/v1/rules/lobby?subject=$subject" -X PUT -d '{"rights": ["read"]}')" = 200 ]
done
[ "$(status '/v1/rules/lobby?subject=wbe' -X DELETE)" = 200 ]
[ "$(leftovers)" = 1 ]
[ "$(status '/v1/rules/lobby?subject=everyone' -X DELETE)" = 200 ]
[ "$(leftovers)" = 0 ]

synod access grant web none /services/db
refuses "access revoke web /services/db" synod role preset service web --resolve db
synod role preset service web
synod role remove service:web
synod user remove web
[ "$(leftovers)" = 0 ]

synod role add readers вера
refuses "a user with this name already exists" synod role add ann вера
synod access grant readers read,watch /app
prints "access control is disabled:" synod access show
synod access enable

# Who is nobody; who is somebody; who says he is.
refuses "log in first" synod get /app/config
refuses "DENIED" synod status
refuses "wrong user or password" env SYNOD_USER=ann SYNOD_PASSWORD='wrong horse' synod get /app/config
refuses "a user is set without a password" env SYNOD_USER=ann synod get /app/config
[ "$("${as_ann[@]}" get /secret)" = red ]
vera=(env SYNOD_USER=вера SYNOD_PASSWORD='пароль из слов' synod)
[ "$("${vera[@]}" get /app/config)" = blue ]
refuses "DENIED" "${vera[@]}" set /app/config red
prints "вера: read,watch" "${vera[@]}" access check /app/config
prints "readers" "${as_ann[@]}" access check вера /app/config
"${as_ann[@]}" access grant вера none /app/hidden
prints "none, according to" "${as_ann[@]}" access check вера /app/hidden/deep
"${as_ann[@]}" access grant вера none /app
refuses "DENIED" "${vera[@]}" get /app/config
"${as_ann[@]}" access revoke вера /app
"${as_ann[@]}" access grant вера admin /team
"${vera[@]}" access grant wbe none /team/app
"${vera[@]}" access revoke wbe /team/app
refuses "there is no rule" "${vera[@]}" access revoke wbe /team/app
refuses "DENIED" "${vera[@]}" access check ann /
refuses "DENIED" "${vera[@]}" member transfer
refuses "DENIED" "${vera[@]}" backup "$out/backup"

# A token, until it is taken back.
token=$("${as_ann[@]}" user token вера "for her laptop")
[ "$(SYNOD_TOKEN=$token synod get /app/config)" = blue ]
prints "for her laptop" "${as_ann[@]}" user tokens
# Text stays text in a pipe, and cannot add a line to a table or a message.
"${as_ann[@]}" user token ann $'a\e[2Jb\nc' >/dev/null
"${as_ann[@]}" user tokens | grep -qF 'a\x1b[2Jb\nc'
{ synod $'a\nb' 2>&1 || true; } | grep -qF "'a\\nb'"

# The same over HTTP.
[ "$(status /v1/tree/app/config)" = 401 ]
[ "$(status /v1/tree/app/config -u 'ann:wrong horse')" = 401 ]
[ "$(status /v1/tree/app/config -u 'ann:correct horse')" = 200 ]
[ "$(status /v1/tree/app/config -H "Authorization: Bearer $token")" = 200 ]
[ "$(status /v1/tree/secret -H "Authorization: Bearer $token")" != 200 ]
[ "$(status /v1/tree/app/config -X PUT -d red -H "Authorization: Bearer $token")" = 403 ]
[ "$(status /v1/tree/app/config -H "Authorization: Digest x")" = 401 ]
[ "$(status /v1/status -u 'ann:correct horse')" = 200 ]
[ "$(status "/v1/kv/app/config?raw" -H "X-Consul-Token: $token")" = 200 ]
[ "$(status "/v1/kv/app/config?raw&token=$token")" = 200 ]
[ "$(status /v1/kv/app/config -X PUT -d red -H "X-Consul-Token: $token")" = 403 ]
[ "$(status /v1/kv/app/config -H 'X-Consul-Token: unknown')" = 403 ]
[ "$(status /v1/status)" = 401 ]
[ "$(status /readyz)" = 200 ]

"${as_ann[@]}" user revoke "$token"
refuses "unknown token" env SYNOD_TOKEN="$token" synod get /app/config

# One does not saw off the branch on which one sits, unless one insists; and then there is the key.
refuses "would have no administrator" "${as_ann[@]}" access revoke ann /
refuses "would have no administrator" "${as_ann[@]}" user remove ann
"${as_ann[@]}" user remove ann --force
refuses "wrong user or password" "${as_ann[@]}" get /secret
with_key=(synod --access-key "$ENSEMBLE_DIR/a/access.key")
prints "access control is enabled" "${with_key[@]}" access show
"${with_key[@]}" user add ann --file <(echo 'correct horse')
"${with_key[@]}" access grant ann admin /
[ "$("${as_ann[@]}" get /secret)" = red ]
[ "$("${with_key[@]}" --user вера get /app/config)" = blue ]
[ "$(stat -c %a "$ENSEMBLE_DIR/a/access.key")" = 600 ]

# Whoever guesses is slowed down, and a user who has been here is not.  The hash of this password is made quickly: with
# those of others a busy machine is slow enough by itself.
# shellcheck disable=SC2016 # nothing in it is to be expanded
"${as_ann[@]}" put -q /synod/access/users/eve \
	'$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHRzYWx0c2FsdA$bm90aGluZy1ub3RoaW5nLW5vdGhpbmctbm90aGluZy0'
guessing() { SYNOD_USER=eve SYNOD_PASSWORD=guess synod --timeout 1 get /secret 2>&1 | grep "too many failed login attempts"; }
until_true guessing
[ "$("${as_ann[@]}" get /secret)" = red ]

"${as_ann[@]}" access disable
[ "$(synod get /secret)" = red ]
