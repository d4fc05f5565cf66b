#!/usr/bin/env bash
# The last survivor of three has a damaged database.  The preview changes no file, and the recovery keeps the nodes.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c || fail "no ensemble"
out=$ENSEMBLE_DIR data=$ENSEMBLE_DIR/a
failure_context() { tail -n 20 "$out/recover" "$out/a.log"; }
mkdir "$out/tmp"

recover() {
	member_command a
	TMPDIR=$out/tmp "${MEMBER_COMMAND[@]}" --recover "$@" >"$out/recover" 2>&1
}

files() {
	find "$data" -printf '%p %i %s %T@\n' | sort
	find "$data" -type f ! -name ballast -exec cksum {} + | sort
}

# preview STATUS PATTERN
preview() {
	local before
	before=$(files)
	exits "$1" recover -n --audit "$data/audit"
	has "$out/recover" "$2" || fail "the preview does not say: $2"
	! has "$out/recover" "$out/tmp" || fail "the preview names its copy"
	[ "$(files)" = "$before" ] || fail "the preview has changed files: $(diff <(echo "$before") <(files))"
	[ -z "$(ls "$out/tmp")" ] || fail "the preview has left its copy"
}

# damage COPY TABLE: start again from this copy of the directory, and change the root page of a table or index.
damage() {
	local page
	rm -r "$data"
	cp -a "$out/$1" "$data"
	page=$(python3 -c 'import sqlite3, sys
database = sqlite3.connect(f"file:{sys.argv[1]}?immutable=1", uri=True)
print(*database.execute("SELECT rootpage FROM sqlite_schema WHERE name = ?", sys.argv[2:]).fetchone())' "$data/namespace.db" "$2")
	flip "$data/namespace.db" $(((page - 1) * 4096 + 2000))
}

recovers() {
	recover --yes || fail "the recovery has failed"
	member_start a
	[ "$(setup_synod -e "${MEMBER_CLIENTS[a]}" --timeout 60 get /precious)" = kept ] || fail "the node is lost"
	member_stop a
}

ensemble_agrees 60 || fail "the members do not agree"
member_stop a
cp -a "$data" "$out/young"
member_start a
setup_synod -e "$ENDPOINTS" -q put /precious kept
ensemble_agrees 60 || fail "the members do not agree"
exits 1 recover -n
has "$out/recover" 'in use by another synodd' || fail "the preview has read a running member's files"
setup_synod -e "$ENDPOINTS" -q backup "$out/old.db"

# After a crash, opening the files would checkpoint the WAL.
member_kill a
preview 0 'What would be lost'
member_start a
ensemble_agrees 60 || fail "the member does not return"
member_stop a
cp -a "$data" "$out/whole"

# While the others run, they can repair the database.
damage whole node_owner
exits 1 recover --yes
has "$out/recover" 'form a majority' || fail "the majority was not found"
member_stop b
member_stop c

damage whole node
preview 0 'will be rebuilt from the journal'
recovers

# Without the journal, a database is recovered if it has nodes outside /synod.
rm -r "$data"
cp -a "$out/whole" "$data"
rm -r "$data/journal"
cp -a "$data" "$out/no-journal"
recovers
rm -r "$data"
mv "$out/no-journal" "$data"
cp "$out/young/namespace.db" "$data"
preview 1 "contains none of the ensemble's data"
exits 1 recover --yes

# The journal of a restored member starts after the backup, like a trimmed one.
rm -r "$data" "$out/b" "$out/c"
for name in a b c; do member_start "$name" --restore "$out/old.db"; done
ensemble_serves a b c || fail "the restored members do not serve"
for name in a b c; do member_stop "$name"; done
cp -a "$data" "$out/trimmed"

for table in node_owner change; do
	damage trimmed "$table"
	preview 0 'its nodes are intact'
	recovers
done

# A start has moved the database aside, and waited for a snapshot in vain.
damage trimmed change
member_start a
until_true test -e "$data/namespace.db.damaged" -a -e "$data/namespace.db"
member_stop a
preview 0 'its nodes are intact'
recovers

for table in node meta member; do
	damage trimmed "$table"
	preview 1 "restore the newest backup"
	! has "$out/recover" 'no node is affected' || fail "the log recommends a recovery that refuses"
	exits 1 recover --yes
	[[ -e $data/promise.a && ! -e $data/namespace.db.damaged ]] || fail "the directory was changed"
done

rm "$data/namespace.db"
preview 1 "contains none of the ensemble's data"
