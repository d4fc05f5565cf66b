# Runs the code blocks of docs/operating/rejoining.md; see harness.sh.
# shellcheck shell=bash

voter_id() {
	synod --json member list | jq -e --arg name "$1" '.[] | select(.name == $name and .state == "voter") | .id'
}

has_rejoined() {
	[ "$(voter_id c)" -gt "$former_id" ]
}

deploy
synod -q put /kept value
former_id=$(voter_id c)

# "Enabling TLS" in docs/operating/security.md puts the certificates and the key into the data directory.
data=$PWD/machines/c/var/lib/synod
cp ensemble/c/*.{crt,key} "$data"
sed -i -E "s,^(tls_(certificate|key|members|clients) *= *\"?).*/,\1$data/," machines/c/etc/synod.conf
expect "^tls_key.*$data/" cat machines/c/etc/synod.conf

on c run 'After the loss of a disk'
for file in ensemble/c/*.{crt,key}; do
	cmp "$file" "$data/${file##*/}" || fail "the commands did not keep ${file##*/}"
done
has_rejoined || fail "the wait has ended before c votes"
eventually prints '^value$' synod -e 10.0.0.3:7400 get /kept --consistency local
