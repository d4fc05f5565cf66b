#!/usr/bin/env bash
# No command signs a revoked key, and removing a user revokes its certificates.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
MEMBER_OPTIONS=(--segment-bytes 1M --tls-passwords on)
ensemble_start a
out=$ENSEMBLE_DIR
pki=$ENSEMBLE_PKI
mkdir "$out/old"

cert() { synod --timeout 60 cert "$@" --dir "$pki"; }
offline=(-q -e "127.0.0.1:$(free_port)" --timeout 0.1 cert renew --dir "$pki")
keeps_key() { cmp -s "$pki/$1/$1.key" "$out/old/$1/$1.key"; }
is_admitted() { synod --credentials "$1/credentials" --timeout 60 get /app; }
is_revoked() { refuses 1 'is revoked' --credentials "$1/credentials" --timeout 60 get /app; }

set -x
synod put /app value
synod access grant everyone read /app
for name in ann bob cat dan eve fay; do
	cert issue "$name" --days 20
	cp -a "$pki/$name" "$out/old"
done

# Naming a revoked certificate gives it a new key.
cert revoke ann
[ "$(cert renew ann -q 2>"$out/said")" = "$pki/ann/ann.key"$'\n'"$pki/ann/ann.crt" ]
has "$out/said" 'created a new key'
exits 1 keeps_key ann
is_admitted "$pki/ann"
[ "$(cert renew ann)" = "$pki/ann/ann.crt" ]

# The key is also revoked through an earlier certificate, and that record outlasts the certificate.
for name in bob cat; do
	cert renew "$name"
	keeps_key "$name"
	node=$(cert revoke "$out/old/$name/$name.crt")
done
synod stat "$node" | grep '^ttl_ms: *315360000000'
cert renew bob
exits 1 keeps_key bob
cp -a "$pki" "$out/without-copies"
rm -r "$out/without-copies/authority/issued"
synod --timeout 60 cert renew cat --dir "$out/without-copies" | grep cat.key

# The CA is offline, and another machine, which has no keys, revokes a name and a file.
cp -a "$pki" "$out/elsewhere"
rm "$out"/elsewhere/*/*.key
synod cert revoke dan --dir "$out/elsewhere"
synod cert revoke "$out/elsewhere/eve/eve.crt"
refuses 1 'revocations cannot be read' "${offline[@]}"
diff -r "$pki/dan" "$out/old/dan"
synod "${offline[@]}" eve
synod "${offline[@]}" --force
for name in dan eve fay; do exits 1 keeps_key "$name"; done
is_revoked "$pki/dan"
is_admitted "$pki/fay"

# Neither an ordinary user nor another ensemble can confirm that a key is unrevoked.
cert renew dan --credentials "$pki/fay/credentials" | grep dan.key
is_revoked "$pki/dan"
synod init "$out/other" --member x=127.0.0.1:1 --member y=127.0.0.1:3,z=127.0.0.1:5 --san one.example --san two.example
synod cert renew --member x=127.0.0.1:7 --dir "$out/other" | grep x.key
has "$out/other/z/synod.conf" '^peers = "x=.*,y=.*,z='
cert show "$out/other/y/y.crt" | grep 'one.example, two.example'
grep -qxF '*' "$out/other/.gitignore"

# A later user of a removed name is not open to the earlier key.
for round in 1 2; do
	synod access grant fay all /app
	cp -a "$pki/fay" "$out/fay-$round"
	synod user remove fay
	synod access grant fay all /app
	cert issue fay
	is_admitted "$pki/fay"
	is_revoked "$out/fay-$round"
done
[ "$(cert ls | grep -c '^fay .* revoked ')" = 3 ]

# Its password works too, also from a machine that has another user's older certificate.
synod user add fay --file <(echo 'correct horse ') 2>"$out/said"
has "$out/said" 'ends with white space'
SYNOD_PASSWORD='correct horse ' synod --user fay put /app value

ensemble_user root admin /
refuses 4 'your own' --credentials "$pki/root/credentials" user remove root
is_admitted "$pki/root"
synod --credentials "$pki/root/credentials" --timeout 60 user remove root --force
is_revoked "$pki/root"

# A rotation replaces revoked keys, and skips revoked names.
cert rotate start
cert rotate switch --wait 60 >"$out/switched"
[ "$(grep '\.key$' "$out/switched")" = "$pki/cat/cat.key" ]
exits 1 keeps_key cat
exits 1 grep -e dan.crt -e root.crt "$out/switched"
