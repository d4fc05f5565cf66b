#!/usr/bin/env bash
# Planned moves of real clients, with TLS, a password and a digest: to their site and back, and to the leader.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
MEMBER_EXTRA[c]='--site east'
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR

refuses 2 'off, named or any' --moves sometimes get /
refuses 2 "invalid site 'far east'" --site 'far east' get /
SYNOD_MOVES=never refuses 2 "invalid moves 'never'" get /

synod user add ann --file <(echo 'correct horse')
synod access grant ann read,watch /app
SYNOD_DIGEST=ann:secret synod create --acl auth::cdrwa /app
cp "$ENSEMBLE_PKI/admin/credentials" "$ENSEMBLE_PKI/admin/eastern"
echo 'site = east' >>"$ENSEMBLE_PKI/admin/eastern"

# is_at NAME MEMBER: the last connection in the client's log leads there.
is_at() {
	[[ $(grep -E '(moved|connected) to' "$out/$1" | tail -n 1) == *" to ${MEMBER_CLIENTS[$2]}"* ]]
}

# delivers TEXT: the watch gets a new value, which only its digest lets it read.
delivers() {
	SYNOD_DIGEST=ann:secret synod -q set /app "$1"
	until_true has "$out/watcher" "$1"
}

SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/eastern SYNOD_USER=ann SYNOD_PASSWORD='correct horse' SYNOD_DIGEST=ann:secret \
	spawn watcher -v -e "${MEMBER_CLIENTS[a]}" watch --initial /app
until_true is_at watcher c
delivers first
member_kill c
delivers second
member_start c
until_true is_at watcher c
delivers third
[ "$(grep -c 'first\|second\|third' "$out/watcher")" = 3 ] || fail "events were repeated: $(cat "$out/watcher")"

# A writer that begins at a follower.
reaches_the_leader() {
	local name=a
	[ "$(ensemble_leader)" != a ] || name=b
	synod -v -e "${MEMBER_CLIENTS[$name]}" --moves any bench write --outstanding 2 --connections 1 --nodes 2 --seconds 0.5 \
		--warmup 0 2>&1 | grep 'moved to .*: it is the leader'
}
until_true reaches_the_leader
