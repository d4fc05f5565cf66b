#!/usr/bin/env bash
# Commands that move many nodes, through a relay that counts connections and round trips: see distance.py.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a || fail "no member"
ensemble_user reader read,watch /
export SYNOD_ENDPOINTS=$ENDPOINTS ENSEMBLE_PKI
out=$ENSEMBLE_DIR
PYTHONPATH=tests/support python3 -B tests/system/backup/distance.py "$SYNOD_BIN/synod" "$ENDPOINTS" "$out"

# An export fails if it omits Consul's flags.
member_curl a admin '/v1/kv/plain/key' -f -o /dev/null -X PUT -d value
member_curl a admin '/v1/kv/flagged/deep/key?flags=7' -f -o /dev/null -X PUT -d value
synod export /plain "$out/plain" 2>"$out/said"
[ ! -s "$out/said" ] || fail "a needless warning: $(cat "$out/said")"
exits 1 synod export /flagged "$out/flagged" 2>"$out/said"
has "$out/said" 'flags of 1 key are not exported.*consul kv export' || fail "no warning: $(cat "$out/said")"

# An export of the root has the flags.  An import at / keeps them, and one elsewhere, or of a part, fails.
for path in /app /ttl /large /sync-1 /sync-100; do synod -q delete -r $path; done
member_curl a admin '/v1/kv/plain/zero?flags=0' -f -o /dev/null -X PUT -d value
synod -q export / "$out/root"
for sync in '' --sync; do
	exits 1 synod -q import $sync "$out/root" "/moved$sync" 2>"$out/said"
	[ "$(grep -c 'flagged/deep/key/!flags: not imported: Consul flags' "$out/said")" = 1 ] || fail "$(cat "$out/said")"
	exits 1 has "$out/said" plain
	exits 1 synod -q import $sync "$out/root/flagged/deep/" "/part$sync" 2>"$out/said"
	has "$out/said" 'flagged/deep/key/!flags: not imported: Consul flags' || fail "$(cat "$out/said")"
	synod -q import $sync "$out/root/plain" "/plain-part$sync"
done
member_curl a admin '/v1/kv/flagged?recurse' -f -o /dev/null -X DELETE
synod -q import "$out/root" /
member_curl a admin /v1/kv/flagged/deep/key -f | grep -q '"Flags": *7,'
synod -q import "$out/root/consul" /consul # has the flags of no key in it
rm "$out/root/flagged/deep/key"
synod -q import "$out/root/flagged" /rest
