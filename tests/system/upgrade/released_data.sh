#!/usr/bin/env bash
# Data directories that released versions have made open whole.  tests/data/VERSION has one that was stopped and
# one that was killed in the middle of its work, and what the released programs themselves answer from them to
# the questions below.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

answers() {
	local path
	synod get /app/config/limit
	echo
	synod get /app/binary | od -c
	synod get /app/ünïcödé
	echo
	synod get /app/large | cksum
	synod get /app/often
	echo
	synod ls /app
	for path in /app /app/config/limit /app/binary /app/leased /app/none; do synod stat "$path"; done
	synod create -s /app/job-
}

# The directory's own addresses may be taken here.
start() {
	member_spawn a "$SYNOD_BIN/synodd" --name a --data "$ENSEMBLE_DIR/a" --listen "127.0.0.1:$(free_port)" --clients "${MEMBER_CLIENTS[a]}"
}

ensemble_prepare
for directory in tests/data/*/*.tar.gz; do
	expected=${directory%.tar.gz}.answers
	mkdir "$ENSEMBLE_DIR/a"
	tar -xzf "$directory" -C "$ENSEMBLE_DIR/a"
	ensemble_ports a
	export SYNOD_ENDPOINTS=$ENDPOINTS
	start
	ensemble_agrees 30 || fail "$directory: no start"
	# 0.1.0 did not record an owner's client, so the keys that were added for it must have no value.
	answers | grep -Ev '^owner_(remaining_ms|age)|^owner_(user|address|client_name): -$' >"$ENSEMBLE_DIR/answers" ||
		fail "$directory: no answer"
	diff "$expected" "$ENSEMBLE_DIR/answers" || fail "$directory: other answers than the released programs gave"
	# In the format of today, from the next start on.
	member_stop a || fail "$directory: no end"
	start
	ensemble_agrees 30 || fail "$directory: no second start"
	[ "$(synod get /app/often)" = 40 ] || fail "$directory: something is lost after the second start"
	member_stop a || fail "$directory: no end"
	rm -r "$ENSEMBLE_DIR/a"
done
