#!/usr/bin/env bash
# The only member finds damage that its journal does not make up for: it names the nodes, and serves the others.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# damage FILE TEXT: wherever it stands, pages that are free now included.
damage() {
	grep -abo -e "$2" "$1" | cut -d : -f 1 | while read -r place; do
		printf M | dd of="$1" bs=1 seek="$place" conv=notrunc status=none
	done
}

ensemble_start a || fail "no member"
export SYNOD_ENDPOINTS=$ENDPOINTS
log=$ENSEMBLE_DIR/a.log
head -c 30000 /dev/zero | tr '\0' v >"$ENSEMBLE_DIR/value"
printf middle-of-it >>"$ENSEMBLE_DIR/value"
head -c 30000 /dev/zero | tr '\0' v >>"$ENSEMBLE_DIR/value"
synod set -p /data/hurt --file "$ENSEMBLE_DIR/value" >/dev/null
# On other pages: a search that passes by what is damaged fails as well.
filler=$(head -c 900 /dev/zero | tr '\0' f)
for number in {10..60}; do
	setup_synod set -p "/other/$number" "$filler" >/dev/null
done
synod backup "$ENSEMBLE_DIR/backup" >/dev/null

# The journal of a member that was restored begins behind the backup.
member_stop a || fail "it did not stop"
rm -r "${ENSEMBLE_DIR:?}/a"
MEMBER_OPTIONS=(--restore "$ENSEMBLE_DIR/backup")
member_start a
ensemble_agrees 30 || fail "not restored: $(tail -n 5 "$log")"
member_stop a || fail "it did not stop"

damage "$ENSEMBLE_DIR/a/namespace.db" middle-of-it
MEMBER_OPTIONS=()
member_start a
ensemble_agrees 30 || fail "it does not start: $(tail -n 5 "$log")"
synod --timeout 3 get /data/hurt >"$ENSEMBLE_DIR/got" 2>"$ENSEMBLE_DIR/why" && fail "it was answered with damage"
grep -q 'stored data is corrupt' "$ENSEMBLE_DIR/why" || fail "it does not say why: $(cat "$ENSEMBLE_DIR/why")"
until_true has "$log" 'the data of node /data/hurt is damaged'
[ "$(synod get /other/50)" = "$filler" ] || fail "/other/50 is not served"
synod set /other/50 later >/dev/null || fail "/other/50 cannot be written"
