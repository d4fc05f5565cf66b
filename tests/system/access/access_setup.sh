#!/usr/bin/env bash
# A member with `owner` set serves nobody until access control is on, and says why.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl
need_tool drill ldnsutils
ENSEMBLE_SECURE=no # the ensemble must be open first, with data in it
ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--segment-bytes 1M)
ensemble_start a b
export SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]}
out=$ENSEMBLE_DIR

set -x
synod put -q /secret value
add_instance web/1 10.0.0.1
dns_becomes a web.service "NOERROR 10.0.0.1"
member_stop a
member_stop b

# Without a quorum, the member cannot enable access control.
member_start a --owner boss
not_ready() { member_curl a '' /readyz | grep 'owner is set, and access control is not enabled yet'; }
until_true not_ready
exits 7 synod --timeout 1 put /secret changed
exits 7 synod --timeout 1 get --consistency local /secret
[ "$(member_curl a '' /v1/tree/secret -m 1 || true)" != value ]
[[ $(dns_ask a web.service || true) != *10.0.0.1* ]]
until_true has "$ENSEMBLE_DIR/a.log" 'warning .*not serving clients until access control is on for owner boss'
member_stop a

# With a quorum, the first answer is a refusal.
member_start b --owner boss
member_start a --owner boss
refuses 1 DENIED --timeout 60 put /secret changed
with_key() { synod --access-key "$ENSEMBLE_DIR/a/access.key" --timeout 60 "$@"; }
[ "$(with_key get /secret)" = value ]

# Access control that an administrator has disabled stays so.
with_key access disable
member_stop a
member_start a --owner boss
[ "$(synod --timeout 60 get /secret)" = value ]
member_stop a

# The certificate need not name the address at which the member listens.
port=$(free_port)
synod init "$out/pki" --member "t=localhost:$port" >/dev/null
synod cert issue ann --dir "$out/pki"
member_spawn t "$SYNOD_BIN/synodd" -f "$out/pki/t/synod.conf" --segment-bytes 1M --http off --peers "t=127.0.0.1:$(free_port)" \
	--clients "127.0.0.1:$port" --advertise "localhost:$port"
unset SYNOD_ENDPOINTS
refuses 1 DENIED --credentials "$out/pki/ann/credentials" --timeout 60 put /node value
synod --credentials "$out/pki/admin/credentials" put -q /node value

# Nor need it name the wildcard address, as in a container.
port=$(free_port)
synod init "$out/any" --member "w=localhost:$port" >/dev/null
member_spawn w "$SYNOD_BIN/synodd" -f "$out/any/w/synod.conf" --segment-bytes 1M --http off --peers "w=127.0.0.1:$(free_port)" \
	--clients "0.0.0.0:$port" --advertise "localhost:$port"
synod --credentials "$out/any/admin/credentials" --timeout 60 put -q /node value
