#!/usr/bin/env bash
# Each TLS port of a member and of the agent replaces an expensive group by X25519, and serves clients that have no other.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
ensemble_start a
pki=$ENSEMBLE_PKI/a
agent=127.0.0.1:$(free_port)
member_spawn agent "$SYNOD_BIN/synod-agent" --join "${MEMBER_HTTP[a]}" --ca "$pki/members.crt" --data "$ENSEMBLE_DIR/agent" \
	--http "127.0.0.1:$(free_port)" --dns "127.0.0.1:$(free_port)" --https "$agent" --cert "$pki/a.crt" --key "$pki/a.key"
until_true port_is_taken "${agent#*:}"

# expect_group ADDRESS GROUP OPTION...: the client sends a key share only for the first of its groups.
expect_group() {
	local output
	output=$(openssl s_client -brief -connect "$1" -cert "$pki/a.crt" -key "$pki/a.key" "${@:3}" </dev/null 2>&1) || true
	[[ $output =~ "Temp Key: "("ECDH, ")?"$2," ]] || fail "$1 has not chosen $2: $output"
}

for address in "${MEMBER_CLIENTS[a]}" "${ENSEMBLE_PEERS#a=}" "${MEMBER_HTTP[a]}" "${MEMBER_ZOOKEEPER[a]}" "$agent"; do
	expect_group "$address" X25519 -groups P-384:P-521:X25519:P-256
	expect_group "$address" secp384r1 -groups P-384
	expect_group "$address" X25519 -groups P-384:X25519:P-256 -tls1_2
done
