#!/usr/bin/env bash
# Years of overwrites in fast motion: small segments, and a margin that is soon used up.  The disks stay as
# they are, whoever is killed meanwhile; and who was away for longer than the margin lasts comes back.
# test: suite=nightly run=early
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

VALUE_BYTES=8000
MARGIN_MIB=220 # what is kept for a full disk, SQLite's log at its longest, and the rest

MEMBER_OPTIONS=(--segment-bytes 1M --journal-keep 1M --history-bytes 1M)
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS

# The slot of the last write that member A, who is never killed, has applied.
applied() {
	setup_synod -e "${MEMBER_CLIENTS[a]}" status --json | sed -n 's/.*"applied": *\([0-9]*\).*/\1/p' | head -n 1
}

# stays_small NAME: what goes does so a few seconds after it was written.
stays_small() {
	[ "$(du -sm "$ENSEMBLE_DIR/$1" | cut -f 1)" -le "$MARGIN_MIB" ]
}

# overwrite SLOTS: until so many more are applied.
overwrite() {
	local until=$(($(applied) + $1))
	while [ "$(applied)" -lt "$until" ]; do
		setup_synod bench write --nodes 200 --size "$VALUE_BYTES" --seconds 1 --warmup 0 >/dev/null
	done
}

synod put /kept as-it-was >/dev/null
member_kill c
for _ in 1 2 3 4; do
	overwrite 4000
	for name in a b; do
		until_true stays_small "$name"
	done
	member_kill b
	member_start b
done
[ ! -e "$ENSEMBLE_DIR/a/journal/00000001.seg" ] || fail "the first segment is still there"

member_start c
ensemble_agrees 60 || fail "who was away does not come back: $(tail -n 5 "$ENSEMBLE_DIR/c.log")"
[ "$(synod -e "${MEMBER_CLIENTS[c]}" get --consistency local /kept)" = as-it-was ] || fail "c lacks what was written first"
