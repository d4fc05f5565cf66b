#!/usr/bin/env bash
# /metrics and /v1/status reveal nothing to a client whose password the member has not verified in time.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--tls-passwords on)
ensemble_start a
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=$ENDPOINTS
echo 'correct horse' >"$out/password"
until_true synod user add ann --file "$out/password"
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$out/slow_password.so" tests/preload/slow_password.c -ldl
member_stop a
LD_PRELOAD=$out/slow_password.so SLOW_PASSWORD_FILE=$out/slow member_start a
ensemble_agrees 60

# responds STATUS PASSWORD TARGET
responds() {
	[ "$(curl -sS --cacert "$ENSEMBLE_PKI/admin/members.crt" -u "ann:$2" -o "$out/body" -w '%{http_code}' \
		"https://${MEMBER_HTTP[a]}$3")" = "$1" ]
}

touch "$out/slow"
for target in /metrics /v1/status; do
	responds 503 wrong "$target" || fail "$target with an unverified password: $(head -n 5 "$out/body")"
done
member_curl a admin /metrics -f | grep -q '^synod_up ' || fail "a client with a certificate gets no metrics"

rm "$out/slow"
until_true responds 200 'correct horse' /metrics
has "$out/body" '^synod_up 1$' || fail "the metrics are incomplete"
until_true responds 200 'correct horse' /v1/status
until_true responds 401 wrong /metrics
member_stop a
