#!/usr/bin/env bash
# Writes a sample of tests/data/ensembles with the programs of a release.  See tests/data/README.md.
#
#     tests/system/upgrade/data/generate_ensemble.sh VERSION held|unheld [FIRST_VERSION]
#
# With FIRST_VERSION, that release creates the ensemble, and VERSION runs it at that release's level.
set -eu
export DATA_ARGUMENTS=${*:-${DATA_ARGUMENTS:?usage: $0 VERSION held|unheld [FIRST_VERSION]}} # see generate.sh
read -r version hold first <<<"$DATA_ARGUMENTS"
: "${B:=build/release}" "${first:=$version}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
SYNOD_BIN=${RELEASED_BIN[$version]:?is not a release in tests/support/released.sh}
unset SYNOD_SETUP_CLI
ENSEMBLE_STEADY=no
# shellcheck source=tests/system/upgrade/data/three_members.sh
. tests/system/upgrade/data/three_members.sh
# shellcheck source=tests/system/upgrade/data/state.sh
. tests/system/upgrade/data/state.sh
client=$UNIVERSAL_CLIENT
[ "${RELEASED_LEVEL[$first]}" -lt 8 ] || client=$version
for release in "$version" "$first" "$client"; do
	released_build "$release" || fail "the git history does not contain $release"
done

level=${RELEASED_LEVEL[$first]}
sample=$version-level-$level-$hold out=$ENSEMBLE_DIR/out
state_level=$((level < 2 ? level : 2)) # the later parts of state.sh need a single member
omitted=(revision remaining_ms age_ms)
[ "$level" -ge 2 ] || omitted+=(checks) # a Consul registration of level 1 shows them once it is migrated
mkdir "$out"

# start_ensemble VERSION: member a leads.
start_ensemble() {
	SYNOD_BIN=${RELEASED_BIN[$1]}
	start_members a b c
	ensemble_serves a b c || fail "the members do not start"
	[ "$level" = 0 ] || until_true levels_are "$level" a b c
	until_true eval 'synod member transfer a; ensemble_elects a'
}

# Releases before 0.3.0 store a hold, but their command cannot place it.
place_hold() {
	"${RELEASED_BIN[$client]}/synod" -q upgrade hold
}

# applied NAME: the last slot in the member's database.  SQLite would checkpoint the original.
applied() {
	rm -f "$ENSEMBLE_DIR"/namespace.db*
	cp "$ENSEMBLE_DIR/$1"/namespace.db* "$ENSEMBLE_DIR"
	rm -f "$ENSEMBLE_DIR/namespace.db-shm"
	python3 -c 'import sqlite3, sys
print(*sqlite3.connect(sys.argv[1]).execute("SELECT applied FROM meta").fetchone())' "$ENSEMBLE_DIR/namespace.db"
}

is_ahead() {
	[ "$(applied "$1")" -gt "$(applied "$2")" ]
}

# is_only_in TEXT NAME...: exactly these members have a write of TEXT in their journals.
is_only_in() {
	[ "$(cd "$ENSEMBLE_DIR" && grep -lae "$1" [abc]/journal/*.seg | cut -c 1 | sort -u | xargs)" = "${*:2}" ]
}

# One session writes /acknowledged/1 to 50, kills member b, and writes /unchosen, which only the leader can accept.
write_tail() {
	SYNOD_LIBRARY=${RELEASED_BIN[$client]}/libsynod.so.1 PYTHONPATH=$RELEASES/$client/client/python \
		python3 - "${MEMBER_CLIENTS[a]}" "${MEMBER_PID[b]}" <<-'END' &
		import os, signal, sys, synod
		client = synod.Client(sys.argv[1], session_timeout=3600, timeout=60)
		client.put("/acknowledged", "ephemeral nodes")
		for number in range(1, 51):
		    client.put(f"/acknowledged/{number}", f"acknowledged write {number}", kind="ephemeral")
		os.kill(int(sys.argv[2]), signal.SIGKILL)
		client.put("/unchosen", "unchosen write")
	END
	clients+=($!)
	ends 137 "${MEMBER_PID[b]}"
	until_true is_only_in 'unchosen write' a
	until_true is_ahead a b
	member_kill a
}

{
	start_ensemble "$first"
	if [ "$first" != "$version" ]; then
		place_hold
		for name in a b c; do member_stop "$name"; done
		start_ensemble "$version"
	fi
	member_kill c
	SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]}
	[ "$hold" != held ] || place_hold
	level=$state_level each_level write_level
	write_sessions
	{
		level=$state_level each_level queries_level
		queries_directory
	} | grep -v 'member list' | # the roles will differ
		answers record "$out/$sample.answers" "${omitted[@]}"
	"${RELEASED_BIN[$client]}/synod" --json upgrade |
		jq -e --arg hold "$hold" ".level == $level and .held == (\$hold == \"held\")" || fail "the level or the hold is wrong"
	write_tail
} >/dev/null </dev/null

is_only_in 'acknowledged write 50' a b || fail "the last acknowledged write is not in the journals of a and b alone"
is_only_in 'unchosen write' a || fail "the unchosen write is not in the journal of a alone"
positions="the applied slots of a, b and c are $(applied a), $(applied b) and $(applied c)"
{ is_ahead a b && is_ahead b c; } || fail "$positions"

files=(a b c)
[ ! -e "$token" ] || files+=(token)
tar -cJf "$out/$sample.tar.xz" --sort=name --owner=0 --group=0 -C "$ENSEMBLE_DIR" "${files[@]}"
mkdir -p tests/data/ensembles
mv "$out"/* tests/data/ensembles
echo "$sample: $positions"
wc -c "tests/data/ensembles/$sample".*
