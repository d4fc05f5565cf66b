#!/usr/bin/env bash
# Credentials, certificates and settings that are wrong: what is said names the fault and its place, before any
# member is asked or started.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
base=$(mktemp -d)
trap 'rm -rf "$base"' EXIT

# says WORDS FILE EDIT COMMAND...: with FILE changed by sed's EDIT the command fails, and says WORDS.
says() {
	local words=$1 file=$2 edit=$3
	shift 3
	sed "$edit" "$file" >"${file%/*}/changed"
	! "$@" >"$base/said" 2>&1 </dev/null || fail "not refused: $edit"
	grep -qF -- "$words" "$base/said" || fail "$edit: no \"$words\" in: $(cat "$base/said")"
	! grep -qF "current directory" "$base/said" || fail "$edit: names in files begin beside them"
}

set -x
synod init "$base/e" --member "a=127.0.0.1:$(free_port)" >"$base/steps"

client() { says "$1" "$base/e/admin/credentials" "$2" synod --credentials "$base/e/admin/changed" get /; }
client 'admin/none.key: No such file' 's/admin.key/none.key/'
client 'does not match the key' 's/admin.crt/members.crt/'
client 'synod: endpoints in the credentials file: an address is missing' 's/^endpoints = /&,/'
client "line 3: missing '='" 's/^authority =/authority/'
client 'synod: access key: ' '1iaccess_key = none'
client 'use access.key from the data directory' '1iaccess_key = none'
client 'changed: the credentials file has no settings' '/=/d'

# Files with CRLF line ends work: the client gets as far as the member, which is not running.
cp -r "$base/e/admin" "$base/cr"
for file in "$base"/cr/*; do sed -i 's/$/\r/' "$file"; done
says 'connection refused' "$base/cr/credentials" '' synod --credentials "$base/cr/credentials" --timeout 1 get /
grep -qF "$(sed -n 's/^endpoints = //p' "$base/e/admin/credentials")" "$base/said"

# The CAs are renewed for the same keys, and a certificate's link stays a link.
mv "$base/e/a/members.crt" "$base/linked.crt"
ln -s "$base/linked.crt" "$base/e/a/members.crt"
! synod cert renew authority --dir "$base/e" | grep -v '/\(members\|clients\).crt$' || fail "unexpected output"
[ -L "$base/e/a/members.crt" ]
cmp "$base/linked.crt" "$base/e/authority/members.crt"
! cmp -s "$base/linked.crt" <(tr -d '\r' <"$base/cr/members.crt") || fail "the CA was not renewed"
[ "$("$SYNOD_BIN/synodd" -n -f "$base/e/a/synod.conf" 2>&1 | grep -c 'reject this member')" = 0 ]
synod cert ls --dir "$base/e" | grep '^authority/clients  *authority '
synod cert renew --dir "$base/e" 2>&1 | grep 'nothing to renew'

member() { says "$1" "$base/e/a/synod.conf" "$2" "$SYNOD_BIN/synodd" -n -f "$base/e/a/changed"; }
"$SYNOD_BIN/synodd" -n -f "$base/e/a/synod.conf"
member 'a/none.key: No such file' 's/a.key/none.key/'
member 'does not match the key' 's/"a.crt"/"members.crt"/'
member 'the file contains no private key' '/^tls_key/d'
member 'owner "everyone": this name is reserved' 's/^owner = .*/owner = "everyone"/'
chmod 644 "$base/e/a/a.key"
member "run: chmod 600 $base/e/a/a.key" ''

# Nobody shuts himself out by mistake.
export SYNOD_CREDENTIALS=$base/e/admin/credentials
says 'your own certificate' "$SYNOD_CREDENTIALS" '' synod cert revoke admin --dir "$base/e"

# A token of somebody else than the user that is named: nobody acts as whom he does not mean.
says 'both a token and a user are set' "$SYNOD_CREDENTIALS" '' env SYNOD_USER=ann SYNOD_TOKEN=bobs "$SYNOD_BIN/synod" get /
