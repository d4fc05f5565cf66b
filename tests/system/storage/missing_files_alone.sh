#!/usr/bin/env bash
# The only member notices that files of its data directory are gone, and a backup then saves every acknowledged write.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

MEMBER_OPTIONS=(--segment-bytes 1048576 --tls-passwords on)
ensemble_start a || fail "no member"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR data=$ENSEMBLE_DIR/a log=$ENSEMBLE_DIR/a.log

is_ready() {
	member_curl a admin /readyz -f
}

reports_missing_files() {
	member_curl a admin /readyz >"$out/ready" && has "$out/ready" 'deleted, moved or replaced.*synod backup'
}

# Each file alone, and the directory: writes pause while it is away, and resume when it is back.
for path in "$data"/{promise.a,promise.b,namespace.db,namespace.db-wal,journal/00000001.seg} "$data"; do
	mv "$path" "$out/away"
	until_true reports_missing_files
	has "$log" "writes are paused: .*($path" || fail "the log does not name $path"
	[ "$(member_curl a admin /v1/kv/refused -X PUT -d x -o /dev/null -w '%{http_code}')" != 200 ] ||
		fail "a write was acknowledged without $path"
	mv "$out/away" "$path"
	until_true is_ready
done

# A copy is not the same directory, and the member must not write to it.
mv "$data" "$out/away"
until_true reports_missing_files
cp -a "$out/away" "$data"
find "$data" -type f -exec cksum {} + >"$out/before"
refuses 1 'writes are paused: files of the data directory' set /refused x
reports_missing_files || fail "a copy counts as the original"
find "$data" -type f -exec cksum {} + | cmp - "$out/before"
rm -r "$data"
mv "$out/away" "$data"
until_true is_ready

# The directory is deleted while the journal grows into new segments.
printf 'the password' | setup_synod -q user add ann
setup_synod -q access grant ann admin /
head -c 300000 /dev/zero >"$out/value"
for ((number = 1; number <= 1000; number++)); do
	setup_synod -q set -p "/data/$number" --file "$out/value" --timeout 5 2>/dev/null || break
	echo "$number" >>"$out/acknowledged"
done &
writer=$!
until_true has "$out/acknowledged" '^5$'
until_true rm -r "$data"
wait "$writer"
until_true reports_missing_files
exits 7 synod doctor >"$out/doctor"
has "$out/doctor" '^FAIL  a: health: files of the data directory were deleted'
has "$out/doctor" '^      do not stop or restart .*synod backup FILE'

SYNOD_CREDENTIALS='' SYNOD_AUTHORITY=$ENSEMBLE_PKI/admin/members.crt SYNOD_USER=ann SYNOD_PASSWORD='the password' \
	synod backup "$out/by-password.db"
synod backup "$out/saved.db"
member_stop a || fail "it did not stop"
member_start a --restore "$out/saved.db"
ensemble_agrees 60 || fail "not restored: $(tail -n 5 "$log")"
synod ls /data | sed 's|.*/||' >"$out/restored"
exits 1 grep -vxFf "$out/restored" "$out/acknowledged"
