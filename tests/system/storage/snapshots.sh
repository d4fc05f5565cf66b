#!/usr/bin/env bash
# Under writes, a member loses its database, or is away for longer than anybody keeps the journal: it gets
# the database of another one.  Both of them are killed while it is on its way.
# test: suite=nightly run=early
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

MEMBER_OPTIONS=(--segment-bytes 1M --journal-keep 1M)

# says NAME TEXT: how often its log does.
says() {
	grep -c "$2" "$ENSEMBLE_DIR/$1.log"
}

# says_again NAME TEXT COUNT: more often than that.
says_again() {
	[ "$(says "$1" "$2")" -gt "$3" ]
}

# fill NAME: more than is kept in the journal.
fill() {
	until_true setup_synod -q bench write --nodes 2000 --size 10000 --prefix "/$1" --seconds 1 --warmup 0 2>/dev/null
}

# newest_segment NAME: of its journal.
newest_segment() {
	find "$ENSEMBLE_DIR/$1/journal" -name '*.seg' | sort | tail -n 1
}

# is_gone FILE
is_gone() {
	[ ! -e "$1" ]
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
fill first
ensemble_agrees 60 || fail "no agreement"
"$SYNOD_BIN/synod" bench gap --seconds 600 --record "$out/acknowledged" >"$out/gap" 2>&1 &
writer=$!
MEMBER_PID[writer]=$writer # ends with them

# The database is lost; sender and receiver die in turn, each time a little later.
leader=$(ensemble_leader)
others=()
for name in a b c; do
	[ "$name" = "$leader" ] || others+=("$name")
done
receiver=${others[0]} sender=${others[1]}
until_true is_gone "$ENSEMBLE_DIR/$receiver/journal/00000001.seg"
member_kill "$receiver"
rm "$ENSEMBLE_DIR/$receiver"/namespace.db*
member_start "$receiver"
for pause in 0 0.05 0.1 0.2 0.4 0.8; do
	begun=$(says "$receiver" ': fetching a snapshot from member')
	until_true eval "says_again $receiver ': fetching a snapshot from member' $begun || has $ENSEMBLE_DIR/$receiver.log 'now using the snapshot'"
	sleep "$pause"
	for name in "$receiver" "$sender"; do
		member_kill "$name"
		member_start "$name"
		sleep 0.3
	done
done
until_true grep -q 'now using the snapshot\|installed the snapshot' "$ENSEMBLE_DIR/$receiver.log"
ensemble_agrees 60 || fail "no agreement after a lost database: $(tail -n 5 "$ENSEMBLE_DIR/$receiver.log")"

# Away for longer than the journal is kept.
leader=$(ensemble_leader)
away=a
[ "$leader" != a ] || away=b
newest=$(newest_segment "$away")
member_kill "$away"
fill second
for name in a b c; do # the others have the newest slots in memory until then
	[ "$name" = "$away" ] && continue
	until_true is_gone "$ENSEMBLE_DIR/$name/journal/${newest##*/}"
	member_kill "$name"
	member_start "$name"
	until_true synod get /first
done
member_start "$away"
until_true grep -q 'no member still has the following slots: fetching a snapshot from member' "$ENSEMBLE_DIR/$away.log"
ensemble_agrees 60 || fail "no agreement after an absence: $(tail -n 5 "$ENSEMBLE_DIR/$away.log")"

kill -INT "$writer"
wait "$writer"
MEMBER_PID[writer]=
[ -s "$out/acknowledged" ] || fail "nothing was written: $(cat "$out/gap")"
synod bench gap --check "$out/acknowledged" >"$out/checked" || fail "writes are lost: $(cat "$out/checked")"
for name in a b c; do
	[ -z "$(find "$ENSEMBLE_DIR/$name" -name 'snapshot*' -o -name '*.damaged')" ] || fail "$name keeps what it does not need"
done
