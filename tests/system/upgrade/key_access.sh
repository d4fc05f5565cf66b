#!/usr/bin/env bash
# At level 8, rules of the catalog stop covering Consul's keys below services/.  Before that, `synod upgrade` and
# `synod doctor` name the users who lose access, and the hold stays while a hidden key would become readable.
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

KEY=/consul/kv/services/web/password

losers() {
	synod --json upgrade | jq -r '.access_losses | sub(".*: "; "")'
}

released_build 0.9.0 || skip "the history does not contain 0.9.0"
SYNOD_BIN=${RELEASED_BIN[0.9.0]}
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
synod -q upgrade hold
ensemble_user caller read,watch /services
ensemble_user db read,write /services/db
ensemble_user reader read,watch / read,watch /services
ensemble_user web
synod -q role preset service web web
ensemble_upgrade

[ -z "$(losers)" ] || fail "without such keys, nobody loses access: $(losers)"
synod -q put -p $KEY s3cret
[ "$(losers | tr -d , | xargs -n 1 | sort | xargs)" = 'caller web' ] || fail "the wrong users are named: $(losers)"
synod -q access grant web read,write,create,delete,watch /consul/kv/services/web
[ "$(losers)" = caller ] || fail "the advised grant does not help: $(losers)"
synod upgrade | grep -q 'lose access .*: caller$'
synod doctor >"$out/doctor" || true
has "$out/doctor" 'lose access .*: caller'
[ "$(as_user caller synod get $KEY)" = s3cret ] || fail "the permissions changed during the hold"
as_user caller spawn watch watch --initial $KEY
until_true has "$out/watch" $KEY

# The advised grant would override a rule that hides a key.
ensemble_user intern read /services/web none /services/web/password read /consul/kv/services/web
for command in finalize release; do
	refuses 1 'gain permissions .*: intern' upgrade $command
done
synod --json upgrade | jq -e '.held and .level == 7'
synod -q access grant intern none $KEY

synod -q upgrade finalize
as_user intern refuses 1 "on $KEY" get $KEY
[ -z "$(losers)" ]
synod -q put $KEY changed
ends 1 "$pid"
as_user caller refuses 1 "on $KEY" get $KEY
for user in web reader; do
	[ "$(as_user $user synod get $KEY)" = changed ] || fail "$user has lost access"
done
echo "only the users that were named lose access to the keys below services/"
