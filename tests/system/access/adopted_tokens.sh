#!/usr/bin/env bash
# `synod user token --file` adopts a secret that clients already have.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it enables access control itself, for tokens over plain HTTP
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http")
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
secret=6f1c0b52-93d4-4e0a-b1a7-2c58e4d07f39

status() { curl -s --noproxy '*' -o /dev/null -w '%{http_code}' -H "X-Consul-Token: $secret" -X PUT "$http/v1/kv/$1"; }
has_status() { [ "$(status "$1")" = "$2" ]; }

# refused TEXT INPUT ARGUMENT...
refused() {
	local output
	if output=$(printf '%b' "$2" | synod user token "${@:3}" --file - 2>&1); then return 1; fi
	[[ $output == *"$1"* && $output != *"$secret"* ]]
}

SYNOD_TOKEN=$(synod user token ann)
export SYNOD_TOKEN
synod access grant ann admin /
synod access enable
[ "$(printf '\xef\xbb\xbf %s \r\n' $secret | synod user token web 'from Consul' --file -)" = 'the token was adopted' ]
synod access grant web all /web
has_status web/a 200
has_status other 403

node=/synod/access/tokens/$(printf %s $secret | sha256sum | cut -c-64)
before=$(synod stat "$node")
synod user token web --file <(echo $secret)
refused 'already has the token' $secret ann
refused 'already has the token' $secret web --ttl 60
[ "$(synod stat "$node")" = "$before" ]

for input in '' anonymous "\"$secret\"" "SecretID: $secret" "$(printf '%0256d' 0)"; do
	refused '16 to 255' "$input" web
done
refused 'more than one line' "$secret\n$secret\n" web

synod user revoke $secret
until_true has_status web/a 403
