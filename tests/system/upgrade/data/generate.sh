#!/usr/bin/env bash
# Writes tests/data/VERSION with the programs of that release.  See tests/data/README.md.
#
#     tests/system/upgrade/data/generate.sh VERSION
set -eu
export DATA_VERSION=${1:-${DATA_VERSION:?usage: $0 VERSION}} # need_namespaces restarts the script without arguments
: "${B:=build/release}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
SYNOD_BIN=${RELEASED_BIN[$DATA_VERSION]:?is not a release in tests/support/released.sh}
unset SYNOD_SETUP_CLI
# shellcheck source=tests/system/upgrade/data/member.sh
. tests/system/upgrade/data/member.sh
# shellcheck source=tests/system/upgrade/data/state.sh
. tests/system/upgrade/data/state.sh
released_build "$DATA_VERSION" || fail "the git history does not contain $DATA_VERSION"

level=${RELEASED_LEVEL[$DATA_VERSION]} out=$ENSEMBLE_DIR/out
mkdir "$out"

# archive NAME FILE
archive() {
	local files=("${2##*/}")
	[ ! -e "$token" ] || files+=(token)
	tar -cJf "$out/$1.tar.xz" --sort=name --owner=0 --group=0 -C "$ENSEMBLE_DIR" "${files[@]}"
}

# 0.1.0 has no backup command; its manual says to export the root.
write_backup() {
	if [ "$level" = 0 ]; then synod -q export / "$backup"; else synod -q backup "$backup"; fi
	archive backup "$backup"
}

# sql_is_true QUERY: this checkpoints the database.
sql_is_true() {
	python3 -c 'import sqlite3, sys
sys.exit(not sqlite3.connect(sys.argv[1]).execute(sys.argv[2]).fetchone()[0])' "$data/namespace.db" "$1"
}

# Repeats the kill until it leaves an acknowledged write only in the journal, and rows in the write buffer.
write_killed() {
	local reply
	for _ in {1..20}; do
		open_archive "$out/stopped.tar.xz" "$level"
		write_before_kill
		reply=$(synod --json put /last acknowledged)
		member_kill a
		archive killed "$data"
		sql_is_true "SELECT revision < $(jq .revision <<<"$reply") FROM meta" || continue
		[ "$level" -lt 2 ] || sql_is_true 'SELECT total(length(records)) > 10000 FROM deferred_log' || continue
		return 0
	done
	fail "no kill has left unfinished work"
}

# record NAME QUERIES [KEY...]: the release opens the archive as the test will.  The keys differ from start to start.
record() {
	open_archive "$out/$1.tar.xz" "$level"
	answers record "$out/$1.answers" revision remaining_ms age_ms "${@:3}" <<<"$(each_level queries_level)"$'\n'"$2"
	member_stop a
	open_archive "$out/$1.tar.xz" "$level"
	answers compare "$out/$1.answers" || fail "the release does not repeat its own answers"
	member_stop a
}

{
	start "$level"
	each_level write_level
	# 0.2.0 cannot restore a backup with a user's session.  tests/system/backup/restore_released.sh covers that case.
	if [ "$DATA_VERSION" = 0.2.0 ]; then
		member_stop a
		start "$level"
		until_true eval 'synod --json session ls | jq -e "length == 0"'
		write_backup
	fi
	[ "$level" -lt 5 ] || archive agent "$agent"
	write_sessions
	[ "$DATA_VERSION" = 0.2.0 ] || write_backup
	member_stop a
	archive stopped "$data"
	kill_own TERM "${clients[@]}"
	wait
	write_killed
} >/dev/null </dev/null

record stopped "$(queries_directory)"
record killed "$(queries_directory && queries_killed)"
if [ "$level" = 0 ]; then
	record backup "$(queries_backup)" created modified created_ms modified_ms children_modified # an import sets them
else
	record backup "$(queries_backup)"
fi
if [ "$level" -ge 5 ]; then
	open_agent "$out" "$level"
	[ "$level" -lt 6 ] || until_true eval 'http catalog/service/undelivered | jq -e "length == 1"'
	queries_agent | answers record "$out/agent.answers"
fi
rm -rf "tests/data/$DATA_VERSION"
mv "$out" "tests/data/$DATA_VERSION"
wc -c "tests/data/$DATA_VERSION"/*
