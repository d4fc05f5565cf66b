#!/usr/bin/env bash
# /metrics and /v1/status reveal nothing to a client whose password the member has not verified in time.
# They still serve a valid password or token without a quorum.
set -eu
ENSEMBLE_STEADY=no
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
token=$(synod user token ann)
member_join l "$(synod -q member add l "127.0.0.1:$(free_port)" --learner)"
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

# reports_no_quorum OPTION...: the learner, for a client with these options of curl.
reports_no_quorum() {
	local get=(curl -fsS --cacert "$ENSEMBLE_PKI/admin/members.crt" "$@")
	"${get[@]}" "https://${MEMBER_HTTP[l]}/metrics" | grep '^synod_up 1$' &&
		"${get[@]}" "https://${MEMBER_HTTP[l]}/v1/status" | jq -e '.has_quorum == false'
}

until_true synod -e "${MEMBER_CLIENTS[l]}" stat /synod/access/users/ann
member_stop a
until_true reports_no_quorum -u 'ann:correct horse'
until_true reports_no_quorum -H "Authorization: Bearer $token"
member_stop l
