#!/usr/bin/env bash
# The audit trail of an ensemble that encrypts: who logged in and who could not, who changed rights, members
# and leadership, written by the member that was asked, in valid JSON, also across a
# rotation.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_prepare
base=$ENSEMBLE_DIR
PATH=$SYNOD_BIN:$PATH
place=$base/ensemble

# noted NAME WORDS...: the trail of member NAME has a line with all of them.
noted() {
	local lines
	lines=$(cat "$base/$1.audit")
	for word in "${@:2}"; do lines=$(grep -F -- "$word" <<<"$lines") || return; done
}

set -x
members=
for name in a b c; do members+=,$name=127.0.0.1:$(free_port); done
synod init "$place" --member "${members#,}" >/dev/null
for name in a b c; do
	member_spawn "$name" synodd -f "$place/$name/synod.conf" --audit "$base/$name.audit"
done
export SYNOD_CREDENTIALS=$place/admin/credentials
synod status --wait 30

# Who comes with the certificate of another ensemble is refused, and that is noted.
synod init "$base/other" --member "a=127.0.0.1:$(free_port)" >/dev/null
address=${members#,a=}
address=${address%%,*}
if synod --credentials "$base/other/admin/credentials" -e "$address" get /; then fail "let in"; fi
if SYNOD_CREDENTIALS='' SYNOD_AUTHORITY=$place/admin/members.crt synod -e "$address" get /; then fail "let in"; fi
until_true noted a '"action":"login"' '"result":"UNTRUSTED"' '"reason":"'

# Each member writes down what it is asked, whoever leads, and nobody else does.
synod put -pq /synod/access/users/before x
for name in a b c; do
	address=${members##*,"$name"=}
	synod -e "${address%%,*}" put -pq "/synod/access/users/$name" "do not write this"
	until_true noted "$name" '"user":"admin"' '"action":"put"' "\"path\":\"/synod/access/users/$name\"" '"result":"OK"'
	[ "$(cat "$base"/?.audit | grep -c "users/$name\"")" = 1 ]
done
synod put -q /elsewhere x
synod backup "$base/copy.db" >/dev/null
synod member add d "127.0.0.1:$(free_port)" >/dev/null
synod member remove d >/dev/null
any_noted() { cat "$base"/?.audit | grep "\"user\":\"admin\".*\"action\":\"$1\".*\"OK\""; }
for action in backup member_add member_change; do until_true any_noted "$action"; done
cat "$base"/?.audit >"$base/all"
if grep -e 'do not write' -e elsewhere "$base/all"; then fail "too much is noted"; fi

# Rotated.
mv "$base/a.audit" "$base/a.audit.1"
kill -HUP "${MEMBER_PID[a]}"
until_true test -e "$base/a.audit"
kill "${MEMBER_PID[a]}"
wait "${MEMBER_PID[a]}"
MEMBER_PID[a]=
noted a '"action":"end"'
[ "$(stat -c %a "$base/a.audit")" = 600 ]
python3 -c 'import json, sys
for line in sys.stdin: json.loads(line)["time"]' <<<"$(cat "$base"/*.audit*)"
