#!/usr/bin/env bash
# `synod cert ls` shows every certificate that was issued, and a name can be issued again.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
MEMBER_OPTIONS=(--segment-bytes 1M)
ensemble_start a b c
out=$ENSEMBLE_DIR
pki=$ENSEMBLE_PKI

cert() { synod --timeout 60 cert "$@" --dir "$pki"; }
states_of() { cert ls | awk -v name="$1" '$1 == name { print $4 }' | paste -sd ' '; }

set -x
# A directory of 0.2.0 has no copies.  What it has revoked and deleted is known only to the ensemble.
for user in ann bob cat; do cert issue "$user"; done
cert revoke cat
rm -r "${pki:?}/cat" "$pki/authority/issued"
[ "$(states_of ann)" = - ]
[ "$(states_of cat)" = revoked ]
[ "$(states_of authority/clients)" = - ]

cp -a "$pki/ann" "$out/first"
cert renew ann --days 10
cert renew authority
[ "$(states_of ann)" = 'soon replaced' ]
[ "$(states_of authority/clients)" = '- replaced' ]
[ "$(cert ls --json | wc -l)" = 6 ]
[ "$(cert ls --json --all | wc -l)" = "$(cert ls | tail -n +2 | wc -l)" ]
cert ls --json --all | grep '"name":"authority/members","use":"authority",.*"ends":[0-9]*,.*"state":"valid"'

# The fingerprint in the list stands for one certificate.
first=$(cert ls | awk '$1 == "ann" && $4 == "replaced" { print $5 }')
cert revoke "$first"
cert show "$first" | grep '^ann .* revoked '
[ "$(states_of ann)" = 'soon revoked' ]
refuses 1 'is revoked' --credentials "$out/first/credentials" --timeout 60 get /
as_user ann synod --timeout 60 status
refuses 3 'no certificate has this name' cert revoke 0123456789abcdef --dir "$pki"

# A client whose directory was handed over is still listed, and can be revoked.
cert renew bob
mv "$pki/bob" "$out/bob"
[ "$(states_of bob)" = 'missing missing' ]
cert revoke bob
[ "$(states_of bob)" = 'revoked revoked' ]

# A valid certificate is replaced only by force, and a revoked one freely.  Both get a new key.
refuses 4 'already exists' --timeout 60 cert issue ann --dir "$pki"
refuses 4 'already exists' cert issue a --force --dir "$pki"
refuses 4 reserved cert issue members --dir "$pki"
cert issue ann --force 2>"$out/said"
has "$out/said" 'previous certificate stays valid'
exits 1 cmp -s "$pki/ann/ann.key" "$out/first/ann.key"
cert revoke ann
cert issue ann
[ "$(states_of ann)" = '- revoked revoked revoked' ]
as_user ann synod --timeout 60 status

# A removed founder returns under its name at another address, with the configuration that `cert issue` writes.
former=${MEMBER_CLIENTS[c]}
MEMBER_CLIENTS[c]=127.0.0.1:$(free_port)
refuses 4 'already exists' --timeout 60 cert issue --member "c=${MEMBER_CLIENTS[c]}" --dir "$pki"
synod --timeout 60 member remove c
has_left() { ! synod member list | grep -q '^c '; }
until_true has_left
kill_own KILL "${MEMBER_PID[c]}"
cert revoke c
read -ra command <<<"$(synod -q --timeout 60 member add c "127.0.0.1:$(free_port)")"
cert issue --member "c=${MEMBER_CLIENTS[c]}"
has "$pki/c/synod.conf.old" '^peers = '
member_spawn c "$SYNOD_BIN/synodd" -f "$pki/c/synod.conf" "${command[@]:3}" "${MEMBER_OPTIONS[@]}"
votes() { synod member list | grep -q "^c .*${MEMBER_CLIENTS[c]}.* voter  *[0-9]"; }
until_true votes
[ "$(states_of c)" = '- revoked' ]
cert issue dan
has "$pki/dan/credentials" "${MEMBER_CLIENTS[c]}"
! has "$pki/dan/credentials" "$former" || fail "new credentials name a former address"
