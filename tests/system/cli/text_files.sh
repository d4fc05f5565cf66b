#!/usr/bin/env bash
# Every reader of settings, secrets or commands refuses UTF-16 and bare CR line ends, and names the file.
# test: subject=access,agent,daemon
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# refused PROBLEM FILE COMMAND...
refused() {
	! timeout 60 "${@:3}" >said 2>&1 </dev/null || fail "accepted: ${*:3}"
	[ "$(grep -F "$2" said | grep -cF "$1")" = 1 ] || fail "${*:3}: expected $2 and \"$1\", got: $(cat said)"
}

# refuses_utf16 TEXT FILE COMMAND...: COMMAND reads FILE.
refuses_utf16() {
	local order mark
	for order in LE BE; do
		for mark in '' $'\xef\xbb\xbf'; do
			printf '%s\r\n' "$mark$1" | iconv -f UTF-8 -t "UTF-16$order" >"$2"
			refused 'the file is UTF-16 or binary: save it as UTF-8' "${@:2}"
		done
	done
}

refuses_both() {
	refuses_utf16 "$@"
	printf '# note\r%s\r' "$1" >"$2"
	refused 'a line ends in a bare CR' "${@:2}"
}

ensemble_start one
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
cd "$ENSEMBLE_DIR"
umask 077
mkdir -p files/node files/definitions
cd files

refuses_both 'name = a' input synodd -n -f input
refuses_both 'ann:secret' input synodd -n --zookeeper 127.0.0.1:0 --zookeeper-sasl-secrets input
refuses_utf16 'a secret of 16 bytes' input synodd -n --rejoin on --rejoin-endpoints "$ENDPOINTS" --rejoin-secret-file input

refuses_both 'site = a' input synod --credentials input get /
for key in authority certificate access_key; do
	echo "$key = input" >credentials
	refuses_both 'text' input synod --credentials credentials get /
done
refuses_both 'put /a 1' input synod txn input
refuses_both 'correct horse' input synod acl digest ann --file input
refuses_both 'ann:secret' input synod import --from-zookeeper "$ENDPOINTS" --source-auth input
refuses_both 'kind: container' node/.synod-node synod import . /imported
mkdir -p marked/node
printf '\xef\xbb\xbfkind: container\r\n' >marked/node/.synod-node
touch marked/node/child
synod -q import marked /marked
synod stat /marked/node | grep -q container || fail "a byte order mark hides the first line of .synod-node"
refuses_utf16 '{"kind": "ttl", "ttl_ms": 5000}' input synod service add web --address 127.0.0.1 --port 80 --check @input

agent=(synod-agent --join "$ENDPOINTS" --data agent --http 127.0.0.1:0 --dns 127.0.0.1:0)
refuses_both 'token' input "${agent[@]}" --token-file input
refuses_both 'service { name = "web" }' definitions/web.hcl "${agent[@]}" --config-dir definitions
