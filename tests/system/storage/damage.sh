#!/usr/bin/env bash
# Bits flip in the files of a stopped and of a running member: the ensemble heals, and nothing is lost.
# test: suite=nightly run=early
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# flip_pages FILE EVERY: in one page of so many, also if the member sets the file aside meanwhile.
flip_pages() {
	local file page pages
	pages=$(($(stat -c %s "$1") / 4096))
	exec {file}<>"$1"
	for ((page = $2; page < pages; page += $2)); do
		flip "/dev/fd/$file" $((page * 4096 + 1000))
	done
	exec {file}>&-
}

# says NAME PATTERN: in its log.
says() {
	(until_true has "$ENSEMBLE_DIR/$1.log" "$2") || fail "$1 does not say '$2': $(tail -n 5 "$ENSEMBLE_DIR/$1.log")"
}

is_at_newest_level() {
	synod status --json | jq -e '[.members[] | select(.level == .level_supported)] | length == 3' >/dev/null
}

# nothing_is_lost NAME: as that member itself has it.
nothing_is_lost() {
	local i
	ensemble_agrees 60 || fail "$1 does not come back: $(tail -n 5 "$ENSEMBLE_DIR/$1.log")"
	for i in {1..60}; do
		setup_synod -e "${MEMBER_CLIENTS[$1]}" get --consistency local "/data/$i" >"$out/got"
		cmp -s "$out/got" "$out/large" || fail "/data/$i is not what it was on $1"
	done
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
until_true is_at_newest_level
head -c 300000 /dev/urandom | base64 -w 0 >"$out/large"
echo >>"$out/large"
for i in {1..60}; do
	setup_synod set -p "/data/$i" --file "$out/large" >/dev/null
done
leader=$(ensemble_leader)
for name in a b c; do
	[ "$name" = "$leader" ] || hurt=$name
done
data=$ENSEMBLE_DIR/$hurt

# A page that the start needs.
member_stop "$hurt" || fail "$hurt did not stop"
flip "$data/namespace.db" 3000
member_start "$hurt"
nothing_is_lost "$hurt"
says "$hurt" 'page 1 at offset 0 is damaged.*moving the database aside'

# Pages that only readers meet, under a member that works.
member_stop "$hurt" || fail "$hurt did not stop"
member_start "$hurt"
ensemble_agrees 30 || fail "$hurt did not come back"
flip_pages "$data/namespace.db" 100
for i in {1..60}; do
	synod -e "${MEMBER_CLIENTS[$hurt]}" get --consistency local "/data/$i" >"$out/got" || true
	[ ! -s "$out/got" ] || cmp -s "$out/got" "$out/large" || fail "/data/$i was answered with damage"
done
until_true has "$ENSEMBLE_DIR/$hurt.log" 'the database is corrupt (page '
nothing_is_lost "$hurt"

# The journal, and no database that would make up for it.
member_stop "$hurt" || fail "$hurt did not stop"
rm "$data/namespace.db"
flip "$data/journal/00000001.seg" 5000000
member_start "$hurt"
nothing_is_lost "$hurt"
says "$hurt" 'the journal is corrupt: slots .* must be fetched from other members'
