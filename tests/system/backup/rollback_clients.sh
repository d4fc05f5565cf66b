#!/usr/bin/env bash
# Watches, caches, resolvers, event streams and blocking queries converge after a member goes back to a copy of its disk.
# test: suite=nightly
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() { tail -n 8 "$out"/*.log; }

token() {
	setup_synod lock /lock -- printenv SYNOD_LOCK_TOKEN
}

# publish NAME: sets the value, and adds an instance.
publish() {
	setup_synod -q put -p /app/value "$1"
	setup_synod -q service add api --id "$1" --address 127.0.0.9 --port 80
}

clients_see() {
	[ "$(tail -n 1 "$out/clients.log")" = "$1" ]
}

put_copy_back() {
	member_kill a
	rm -r "${out:?}/a"
	cp -a "$out/copy" "$out/a"
}

# gateways_send REVISION VALUE: to clients that have seen REVISION.
gateways_send() {
	member_curl a app "/v1/watch/app/value?data" -N -H "Last-Event-ID: $1" >"$out/stream-$2.log" 2>&1 &
	until_true has "$out/stream-$2.log" "\"compacted\":true.*$2"
	[ "$(member_curl a admin "/v1/kv/app/value?raw&index=$1&wait=100ms" -f)" = "$2" ] || fail "a blocking query lacks $2"
}

MEMBER_OPTIONS=(--segment-bytes 1M)
ensemble_start a
out=$ENSEMBLE_DIR
ensemble_user app read,watch /app read,watch /services
publish first
member_stop a
cp -a "$out/a" "$out/copy"
member_start a
ensemble_agrees 60

PYTHONPATH=client/python SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 as_user app member_spawn clients "${SYNOD_PYTHON[@]}" -Buc '
import synod, time
client = synod.Client()
cache, resolver = client.cache("/app"), client.resolver("api")
while True:
    print(cache.get("/app/value").data.decode(), *sorted(found.id for found in resolver.instances()))
    time.sleep(0.1)'
as_user app member_spawn watch "$SYNOD_BIN/synod" watch --initial /app/value -- cat
until_true has "$out/watch.log" first
member_curl a admin '/v1/tree/other-[1-200]' -f -X PUT -d x >/dev/null
publish lost
until_true clients_see 'lost first lost'
until_true has "$out/watch.log" lost
highest=$(token)

# Started as it is, the copy has the same ensemble id and lower revisions.
put_copy_back
member_start a
ensemble_agrees 60
publish second
until_true clients_see 'second first second'
until_true has "$out/watch.log" second
gateways_send "$highest" second

# After the manual's procedure, the clients find a revision above all that they have seen.
put_copy_back
"$SYNOD_BIN/synodd" --recover --yes --name a --data "$out/a" "${MEMBER_OPTIONS[@]}" >"$out/recover.log"
member_start a
ensemble_agrees 60
[ "$(token)" -gt "$highest" ] || fail "fencing tokens went back"
publish third
until_true clients_see 'third first third'
until_true has "$out/watch.log" third
gateways_send "$highest" third
