#!/usr/bin/env bash
# Long names, deep paths, large transactions and the ensemble's settings, through the CLI and HTTP.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH

name=$(printf 'n%.0s' {1..4090})
deep=/deep$(printf '/d%.0s' {1..255})
synod -q put -p "/long/$name" value
synod -q put -p "$deep" bottom
[ "$(synod ls /long)" = "$name" ]
[ "$(member_curl a admin "/v1/tree/long/$name" -f)" = value ]
[[ $(synod dump /long) == *"$name"* && $(synod log -r /long) == *"$name"* ]]
[[ $(synod dump /deep) == *bottom* ]]
[[ $(synod put "/long/${name}n" x 2>&1) == *"longer than 4096 bytes"* ]]
[ "$(synod lock "/long/${name:0:3000}" -- echo held)" = held ]

# Names that no file can have survive an export.
files=$ENSEMBLE_DIR/files
synod -q put -p "/from/${name:0:256}/${name:0:3000}" inner
synod -q put "/from/${name:0:255}" fits
synod -q put "/from/.synod-=long-${name:0:240}" escaped
synod -q export /from "$files"
[ "$(cat "$files/${name:0:255}")" = fits ]
synod -q import "$files" /to
synod -q import --compare "$files" /from
[ "$(synod ls /to)" = "$(synod ls /from)" ]
[ "$(synod get "/to/${name:0:256}/${name:0:3000}")" = inner ]
for file in "$files"/.synod-=long-*/.synod-=; do echo a/b >"$file"; done
[[ $(synod import "$files" /damaged 2>&1) == *"does not hold a valid name"* ]]

# Such nodes are Consul's keys too, and do not disturb the catalog.
synod -q put -p "/services/${name:0:2000}/${name:0:2000}" '{"address": "h", "port": 1}'
member_curl a admin /v1/catalog/services -f >/dev/null
member_curl a admin /v1/kv/long/key -f -X PUT -d v >/dev/null
[ "$(member_curl a admin '/v1/kv/long/?keys' -f | tr -d ' \n')" = "[\"long/key\",\"long/$name\"]" ]
member_curl a admin '/v1/kv/long/?recurse' -f -X DELETE >/dev/null
[ "$(member_curl a admin "/v1/tree/long/$name" -o /dev/null -w '%{http_code}')" = 404 ]

synod -q put /many ''
seq -f 'create /many/%.0f x' 10000 | synod -q txn >/dev/null
[ "$(synod ls /many | wc -l)" = 10000 ]
echo "{\"then\": [$(seq -s , -f '{"op": "delete", "path": "/many/%.0f"}' 10000)]}" |
	member_curl a admin /v1/txn -f --data-binary @- >/dev/null
[ -z "$(synod ls /many)" ]

synod -q settings set container_linger_ms 250
[[ $(synod --json settings) == *'"value":250,'* ]]
synod -q settings reset container_linger_ms
[[ $(synod --json settings) == *'"value":60000,'* ]]
[[ $(synod settings set container_linger_ms 0 2>&1) == *"from 1 to 86400000"* ]]

synod -q backup "$ENSEMBLE_DIR/backup"
synod -q backup --verify "$ENSEMBLE_DIR/backup"

# The migration of old registrations, which runs at the start, gets past a long name.
synod -q put -p "/consul/agents/a/${name:0:300}" x
synod -q put /consul/agents/z ''
member_stop a
member_start a
deadline=$((SECONDS + 60))
until [ "$(synod ls /consul/agents)" = a ]; do
	[ "$SECONDS" -lt "$deadline" ]
	sleep 0.1
done
