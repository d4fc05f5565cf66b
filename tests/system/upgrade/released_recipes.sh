#!/usr/bin/env bash
# Below level 8, counters and queues of this library change nothing and say to finalize.  From then on, it shares them with 0.9.0's.
# test: suite=nightly subject=library
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.9.0 || skip "the git history does not contain 0.9.0"

PRELUDE='import concurrent.futures, synod
client = synod.Client(timeout=60)
counter, queue = client.counter("/counter"), client.queue("/queue")
'

old() {
	SYNOD_LIBRARY=${RELEASED_BIN[0.9.0]}/libsynod.so.1 PYTHONPATH=$RELEASES/0.9.0/client/python python3 -B -c "$PRELUDE$1
client.close()"
}

new() {
	SYNOD_LIBRARY=$ENSEMBLE_BIN/libsynod.so.1 PYTHONPATH=client/python python3 -B -c "$PRELUDE$1
client.close()"
}

REFUSED='
for call in counter.add, queue.take, queue.claim:
    try:
        call()
        assert False, call
    except synod.Unsupported as error:
        assert "synod upgrade finalize" in str(error), error
    client.put("/next-write", "")
# A refusal makes the client resend the writes behind it.
with concurrent.futures.ThreadPoolExecutor(8) as pool:
    for addition in [pool.submit(counter.add) for _ in range(16)]:
        assert isinstance(addition.exception(), synod.Unsupported), addition.exception()
assert counter.get() == 1 and client.names("/queue") == ["item-0000000000"]'

# Each item is released once, so that the other library gets some that this one has claimed.
WORK='
for _ in range(100):
    counter.add()
    item = queue.claim(60)
    while item.deliveries == 1:
        item.release()
        item = queue.claim(60)
    item.ack()
    print(item.data.decode())'

SYNOD_BIN=${RELEASED_BIN[0.9.0]}
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
synod -q upgrade hold
old 'counter.add(); queue.put("first")'
new "$REFUSED"
ensemble_upgrade
new "$REFUSED"
synod -q upgrade finalize

deliveries=0
for library in old new old new; do
	deliveries=$((deliveries + 1))
	$library "item = queue.claim(60); assert (item.data, item.deliveries) == (b'first', $deliveries), item"
done
old 'assert queue.take(60).data == b"first"'

old "$WORK" >"$ENSEMBLE_DIR/old" &
old_worker=$!
new "$WORK" >"$ENSEMBLE_DIR/new" &
new_worker=$!
new 'for number in range(200): queue.put(str(number))'
wait $old_worker
wait $new_worker
[ "$(sort -n "$ENSEMBLE_DIR/old" "$ENSEMBLE_DIR/new")" = "$(seq 0 199)" ] || fail "an item was lost or acknowledged twice"
[ "$(synod get /counter)" = 201 ] || fail "an addition was lost: $(synod get /counter)"
[ -z "$(synod ls /queue)" ] || fail "nodes remain: $(synod ls /queue)"
