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

has_flags() {
	member_curl a admin "/v1/kv$1" -f | grep -q '"Flags": *7,' || fail "$1 has lost its flags"
}

# An export has Consul's flags, and any part of it can be imported anywhere.
for path in /app /ttl /large /sync-1 /sync-100; do synod -q delete -r $path; done
member_curl a admin '/v1/kv/plain/zero?flags=0' -f -o /dev/null -X PUT -d value
member_curl a admin '/v1/kv/flagged/deep/key?flags=7' -f -o /dev/null -X PUT -d value
as_user reader synod -q export /flagged "$out/flagged" 2>"$out/said"
[ ! -s "$out/said" ] || fail "a needless warning: $(cat "$out/said")"
has "$out/flagged/deep/key/.synod-node" '^format 3$' # which 0.10.0 refuses
synod -q export / "$out/root"
diff -r "$out/flagged" "$out/root/flagged"
synod -q import --compare "$out/root" /
member_curl a admin '/v1/kv/flagged?recurse' -f -o /dev/null -X DELETE
synod -q import "$out/root" /
has_flags /flagged/deep/key
ensemble_user writer read,write,create,delete,watch /denied
for sync in '' --sync; do
	synod -q import $sync "$out/root" "/moved$sync"
	has_flags "/moved$sync/flagged/deep/key"
	synod -q import $sync "$out/root/flagged/deep/" "/part$sync"
	has_flags "/part$sync/key"
	exits 1 synod -q import $sync "$out/flagged" '/no/!lock' 2>"$out/said"
	has "$out/said" 'no key can have flags' || fail "$(cat "$out/said")"
	synod -q create -p "/denied/top$sync"
	as_user writer exits 1 synod -q import $sync "$out/flagged" "/denied/top$sync" 2>"$out/said"
	has "$out/said" 'admin' || fail "$(cat "$out/said")"
	exits 3 synod get "/denied/top$sync/deep/key" 2>/dev/null
done

# In an export of 0.10.0, flags are separate files.  An import at / keeps them, and one elsewhere, or of a part, fails.
mkdir -p "$out"/old/{,consul/keys/}flagged/deep "$out/old/consul/keys/flagged/deep/key"
printf value >"$out/old/flagged/deep/key"
printf 7 >"$out/old/consul/keys/flagged/deep/key/!flags"
cp -r "$out/root/plain" "$out/old"
for sync in '' --sync; do
	exits 1 synod -q import $sync "$out/old" "/old-moved$sync" 2>"$out/said"
	[ "$(grep -c 'flagged/deep/key/!flags: not imported: Consul flags' "$out/said")" = 1 ] || fail "$(cat "$out/said")"
	exits 1 synod -q import $sync "$out/old/flagged/deep/" "/old-part$sync" 2>"$out/said"
	has "$out/said" 'flagged/deep/key/!flags: not imported: Consul flags' || fail "$(cat "$out/said")"
	synod -q import $sync "$out/old/plain" "/plain-part$sync"
done
member_curl a admin '/v1/kv/flagged?recurse' -f -o /dev/null -X DELETE
synod -q import "$out/old" /
has_flags /flagged/deep/key
synod -q import "$out/old/consul" /consul # has the flags of no key in it
rm "$out/old/flagged/deep/key"
synod -q import "$out/old/flagged" /rest
