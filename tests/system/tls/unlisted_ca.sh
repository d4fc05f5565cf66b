#!/usr/bin/env bash
# With only a root in tls_members, a client certificate from a CA below it that is listed nowhere is not a member's.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool openssl openssl
ensemble_prepare
out=$ENSEMBLE_DIR
cd "$ENSEMBLE_DIR"
umask 077

# issue NAME ISSUER EXTENSION...: NAME.key, and NAME.crt with all CAs up to the root.
issue() {
	local extension options=()
	for extension in "${@:3}"; do options+=(-addext "$extension"); done
	[ -z "$2" ] || options+=(-CA "$2.crt" -CAkey "$2.key")
	openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -days 90 \
		-keyout "$1.key" -out "$1.crt" "${options[@]}" 2>>openssl.log
	[ -z "$2" ] || cat "$2.crt" >>"$1.crt"
}

CA=('basicConstraints=critical,CA:TRUE' 'keyUsage=critical,keyCertSign')
issue root '' "${CA[@]}"
issue clients '' "${CA[@]}"
issue servers root "${CA[@]}"
issue staff root "${CA[@]}"
issue a servers 'extendedKeyUsage=serverAuth,clientAuth' subjectAltName=IP:127.0.0.1
issue boss clients extendedKeyUsage=clientAuth
issue ann staff extendedKeyUsage=clientAuth

ensemble_ports a
MEMBER_OPTIONS=(--segment-bytes 1M --owner boss --tls on --tls-members root.crt --tls-clients clients.crt
	--tls-certificate a.crt --tls-key a.key)
member_start a
export SYNOD_ENDPOINTS=$ENDPOINTS SYNOD_AUTHORITY=root.crt

set -x
SYNOD_CERTIFICATE=boss.crt SYNOD_KEY=boss.key synod --timeout 60 put -q /private value
SYNOD_CERTIFICATE=a.crt SYNOD_KEY=a.key synod --timeout 60 get /private
SYNOD_CERTIFICATE=ann.crt SYNOD_KEY=ann.key refuses 1 UNTRUSTED --timeout 60 get /private
