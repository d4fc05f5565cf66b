#!/usr/bin/env bash
# --san adds host names to the members' certificates, and renewals keep them.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_start a
out=$ENSEMBLE_DIR
pki=$ENSEMBLE_PKI
port=${MEMBER_CLIENTS[a]##*:}

hosts_of() { synod cert ls --json --dir "$1" | jq -r "select(.name == \"$2\") | .hosts"; }

set -x
exits 1 timeout 60 "$SYNOD_BIN/synod" -e "localhost:$port" --timeout 1 get /
synod cert renew --dir "$pki" --member "a=${MEMBER_CLIENTS[a]}" --san lb.example.org,localhost
synod cert renew --dir "$pki" a
[ "$(hosts_of "$pki" a)" = '127.0.0.1, lb.example.org, localhost' ]
until_true "$SYNOD_BIN/synod" -e "localhost:$port" --timeout 1 stat /

synod init "$out/other" --member x=x.example.org,y=y.example.org --san 'lb.example.org,10.0.0.9,[::1]'
[ "$(hosts_of "$out/other" y)" = 'y.example.org, lb.example.org, 10.0.0.9, ::1' ]

# `member add` does not take a certificate with further names for that of another host.
synod cert issue --dir "$pki" --member b=127.0.0.1:1 --san lb.example.org
(cd "$pki" && synod member add b 127.0.0.1:2 2>"$out/said")
exits 1 grep 'another host' "$out/said"

for wrong in '' 'lb,' lb:7400 'a b' 0.0.0.0; do
	refuses 2 'must be a host name' init "$out/never" --member x=x --san "$wrong"
done
refuses 2 'at most 511 bytes' init "$out/never" --member x=x --san "$(seq -s, -f host%g 100)"
refuses 2 'requires --member' cert renew a --dir "$pki" --san lb
[ ! -e "$out/never" ]
