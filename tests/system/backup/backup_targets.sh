#!/usr/bin/env bash
# Backups to and from pipes, to links and to devices; and backups after the database has shrunk.
set -eu -o pipefail
ENSEMBLE_SECURE=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

is_backup() {
	synod -q backup --verify "$1" || fail "$1 is not a backup"
}

is_smaller_than() {
	synod -q backup --force "$out/shrunk" 2>>"$out/errors" && [ "$(stat -c %s "$out/shrunk")" -lt "$1" ]
}

MEMBER_OPTIONS=(--history-bytes 1M)
ensemble_start a
out=$ENSEMBLE_DIR/out
mkdir "$out" "$out/tmp" "$out/empty"
export SYNOD_ENDPOINTS=$ENDPOINTS TMPDIR=$out/tmp
synod -q put /key value

# Only the backup goes into the pipe; the report goes to standard error.
(cd "$out/empty" && synod backup --json - 2>"$out/report" | cat >"$out/piped")
is_backup "$out/piped"
has "$out/report" '"state_hash"' || fail "no report: $(cat "$out/report")"
[ -z "$(ls -A "$out/empty")" ] || fail "a file named - was written"
synod -q backup - | synod -q backup --verify -
head -c 8192 "$out/piped" | exits 1 synod backup --verify - 2>/dev/null
on_terminal "$SYNOD_BIN/synod backup -" >"$out/terminal" || true
has "$out/terminal" 'cannot write a backup to a terminal' || fail "a terminal got: $(head -c 200 "$out/terminal")"

# A link like /dev/stdout, a named pipe and a device stay what they are.
ln -s /proc/self/fd/1 "$out/stdout"
synod -q backup --force "$out/stdout" >"$out/redirected"
is_backup "$out/redirected"
mkfifo "$out/fifo"
cat "$out/fifo" >"$out/from-fifo" &
reader=$!
synod -q backup --force "$out/fifo"
wait "$reader"
is_backup "$out/from-fifo"
ln -s /dev/full "$out/full"
refuses 1 'No space left' backup --force "$out/full"
if [ ! -L "$out/stdout" ] || [ ! -p "$out/fifo" ] || [ ! -L "$out/full" ]; then
	fail "a link or a pipe was replaced"
fi

# For a link to a file, --force replaces the file.
echo old >"$out/file"
ln -s file "$out/link"
refuses 1 'File exists' backup "$out/link"
synod -q backup --force "$out/link"
[ -L "$out/link" ] || fail "the link was replaced"
is_backup "$out/file"
ln -s missing "$out/dangling"
refuses 1 'cannot follow' backup --force "$out/dangling"
refuses 1 'to a directory' backup --force "$out/empty"
TMPDIR=$out/missing refuses 1 'set TMPDIR' backup "$out/stdout"
[ -z "$(ls -A "$out/tmp")" ] || fail "temporary files stay: $(ls -A "$out/tmp")"

# A partial file that others can read does not become the backup.
install -m 644 /dev/null "$out/private.part"
ln "$out/private.part" "$out/readable"
synod -q backup "$out/private"
[ "$(stat -c %a "$out/private") $(stat -c %s "$out/readable")" = '600 0' ] || fail "others can read the backup"

# Nor does one become a key.  No certificate is issued without the copy that `cert ls` needs.
synod -q cert issue --dir "$ENSEMBLE_PKI" keeper >/dev/null
install -m 644 /dev/null "$ENSEMBLE_PKI/keeper/keeper.key.new"
synod -q cert issue --dir "$ENSEMBLE_PKI" --force keeper >/dev/null
[ "$(stat -c %a "$ENSEMBLE_PKI/keeper/keeper.key")" = 600 ] || fail "others can read the key"
rm -r "$ENSEMBLE_PKI/authority/issued"
touch "$ENSEMBLE_PKI/authority/issued"
exits 1 synod -q cert issue --dir "$ENSEMBLE_PKI" --force keeper

# The write-ahead log still has pages that lie beyond the end of the shrunk database.
head -c 1000000 /dev/urandom >"$out/value"
for i in {1..22}; do
	setup_synod -q put -p "/big/$i" --file "$out/value"
done
synod -q backup "$out/large"
synod -q delete -r /big
until_true is_smaller_than "$(stat -c %s "$out/large")"
[ ! -s "$out/errors" ] || fail "a backup failed while the database shrank: $(cat "$out/errors")"
is_backup "$out/shrunk"
echo "backups go to pipes, and links and devices stay"
