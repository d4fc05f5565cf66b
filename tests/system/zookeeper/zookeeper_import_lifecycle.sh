#!/usr/bin/env bash
# An import preserves a Stat, which then survives a restart, a snapshot and a restore.
# The source is the ZooKeeper port of another member; zookeeper_import.sh imports from a real ZooKeeper.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

MEMBER_OPTIONS=(--journal-keep 1M --segment-bytes 1M)
ensemble_start a
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=$ENDPOINTS XDG_STATE_HOME=$out/state

source_clients=127.0.0.1:$(free_port) source_port=127.0.0.1:$(free_port)
member_spawn source "$SYNOD_BIN/synodd" --data "$out/source" --name source --peers "source=127.0.0.1:$(free_port)" \
	--clients "$source_clients" --zookeeper "$source_port"
# Its epoch is that of a ZooKeeper that has taken over from a restored ensemble.
until_true env -u SYNOD_CREDENTIALS SYNOD_ENDPOINTS="$source_clients" SYNOD_LIBRARY="$SYNOD_BIN/libsynod.so.1" PYTHONPATH=client/python \
	"${SYNOD_PYTHON[@]}" -B -c 'import synod
with synod.Client() as client: client.raise_revision(2**52 + 10**12)'
for path in /app/config /app/config /app/queue/job; do
	until_true env -u SYNOD_CREDENTIALS "$ENSEMBLE_SYNOD" -e "$source_clients" put --parents "$path" data
done
import=(import --from-zookeeper "$source_port" /app)

is_exact_at() {
	"$SYNOD_BIN/synod" -e "${MEMBER_CLIENTS[$1]}" "${import[@]}" --compare | grep ': verified$'
}

synod "${import[@]}"

# A new member needs a snapshot once the start of the Paxos log is gone, on disk and in memory.
for i in {1..8}; do
	head -c 1000000 /dev/urandom | setup_synod put "/bulk-$i" -
done
until_true [ ! -e "$out/a/journal/00000001.seg" ]
member_kill a
member_start a
until_true is_exact_at a
member_join b "$(setup_synod -q member add b "127.0.0.1:$(free_port)" --learner)"
until_true has "$out/b.log" 'now using the snapshot from member'
until_true is_exact_at b

synod backup "$out/backup.db"
member_kill a
member_kill b
rm -r "${out:?}/a"
member_start a --restore "$out/backup.db"
until_true is_exact_at a
