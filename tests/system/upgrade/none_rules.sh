#!/usr/bin/env bash
# At level 9, `none` cancels the rules of wider subjects.  Before that, such a rule is refused, and `synod upgrade` and
# `synod doctor` name the users of existing ones.  The raise alone then ends their watches and lookups.
# test: subject=access,consul
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

losers() {
	synod --json upgrade | jq -r '.access_losses | sub(".*: "; "") | split(", ") | sort | join(", ")'
}

# Sends blocking queries as `shop` until one fails.
follow_catalog() {
	local index=0
	while member_curl a shop "/v1/catalog/services?index=$index&wait=10m" -f -m 120 -D "$out/head"; do
		index=$(awk 'tolower($1) == "x-consul-index:" { print $2 }' "$out/head" | tr -d '\r')
	done
}

released_build 0.10.0 || skip "the history does not contain 0.10.0"
SYNOD_BIN=${RELEASED_BIN[0.10.0]}
ENSEMBLE_GATEWAYS=yes
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
synod -q upgrade hold
synod -q put -p /app/secret s3cret
synod -q service add db --address 127.0.0.1 --port 5432
synod -q access grant everyone read,watch /app
synod -q access grant everyone read,watch /services
ensemble_user shop none /services none /elsewhere
ensemble_user intern
ensemble_user mentor read,watch /app
ensemble_user reader
for user in intern mentor; do synod -q role add interns $user; done
synod -q access grant interns none /app
synod -q access grant reader none /app
ensemble_upgrade

[ "$(losers)" = 'intern at /app, reader at /app, shop at /services' ] || fail "the wrong users are named: $(losers)"
synod -q access revoke reader /app
[ "$(losers)" = 'intern at /app, shop at /services' ] || fail "the advised step does not help: $(losers)"
synod upgrade | has - 'lose access: .*intern at /app'
synod doctor >"$out/doctor" || true
has "$out/doctor" 'lose access: .*intern at /app'

refuses 4 'until .synod upgrade finalize' access grant anonymous none /app
member_curl a admin '/v1/rules/app?subject=anonymous' -X PUT -d '{"rights": []}' | has - 'upgrade finalize'
synod -q access grant anonymous none /app/secret # a deeper rule works at every level

[ "$(as_user intern synod get /app/secret)" = s3cret ] || fail "the permissions changed during the hold"
as_user intern spawn watch watch --initial /app/secret
until_true has "$out/watch" /app/secret
follow_catalog >"$out/blocked" 2>&1 &
blocked=$!
until_true has "$out/blocked" '"db"'

synod -q upgrade finalize
exits 22 member_curl a shop /v1/catalog/services -f
ends 1 "$pid"
ends 0 "$blocked"
has "$out/blocked" 'error: 403'
as_user intern refuses 1 'lacks the read permission' get /app/secret
[ -z "$(losers)" ]
for user in mentor reader shop; do
	[ "$(as_user $user synod get /app/secret)" = s3cret ] || fail "$user has lost access"
done
member_curl a reader /v1/catalog/services -f | jq -e .db
synod -q access grant anonymous none /app
echo "only the users that were named lose access"
