#!/usr/bin/env bash
# A member whose service runs as a user of its own is run once by root: that user can go on with what root made.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

failure_context() { tail -n 20 "$ENSEMBLE_DIR"/*.log; }

[ "$(id -u)" = 0 ] || skip "only root can start a member as another user"

# run USER: the member, until it serves.
run() {
	member_spawn a setpriv --reuid "$1" --regid "$1" --clear-groups "$ENSEMBLE_DIR/synodd" --name a --data "$ENSEMBLE_DIR/his/a" \
		--peers "$ENSEMBLE_PEERS" --clients "$ENDPOINTS" --segment-bytes 1M \
		--log-file "$ENSEMBLE_DIR/his/$1.log" --audit "$ENSEMBLE_DIR/his/$1.audit"
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" --timeout 30 put -q "/$1" 1 || fail "no member of user $1 serves"
}

stop() {
	member_stop a || fail "the member ended with status $?"
	[ -z "$(find "$ENSEMBLE_DIR/his" ! -user 1234)" ] || fail "not his: $(find "$ENSEMBLE_DIR/his" ! -user 1234 -ls)"
}

ensemble_prepare
ensemble_ports a
chmod 1733 "$ENSEMBLE_DIR" # LeakSanitizer writes its warnings there, as that user
install -m 755 "$SYNOD_BIN/synodd" "$ENSEMBLE_DIR/synodd"
install -d -m 700 -o 1234 -g 1234 "$ENSEMBLE_DIR/his"
run 1234
stop

# The database is lost as well: root makes another one.
rm "$ENSEMBLE_DIR"/his/a/namespace.db*
run 0
head -c 900000 /dev/zero >"$ENSEMBLE_DIR/much"
for i in {1..7}; do
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" put -q "/much-$i" <"$ENSEMBLE_DIR/much"
done
stop

run 1234
"$SYNOD_BIN/synod" -e "$ENDPOINTS" get /much-7 | cmp - "$ENSEMBLE_DIR/much" || fail "what was written is not there"
stop

# Links in the user's directory do not let --prepare write with root's permissions.
install -d -m 700 "$ENSEMBLE_DIR/closed"
touch "$ENSEMBLE_DIR/closed/file"
setpriv --reuid 1234 --regid 1234 --clear-groups env -C "$ENSEMBLE_DIR/his" \
	sh -c 'mkdir links && ln -s ../../closed/file links/promise.a && ln -s ../../closed/created links/lock'
! "$SYNOD_BIN/synodd" --prepare --data "$ENSEMBLE_DIR/his/links" --listen 127.0.0.1:0 --clients 127.0.0.1:0 \
	2>"$ENSEMBLE_DIR/links.log" || fail "--prepare accepted the links"
[ ! -e "$ENSEMBLE_DIR/closed/created" ] || fail "--prepare followed a link as root"
grep -q 'cannot write to the directory' "$ENSEMBLE_DIR/links.log" || fail "--prepare failed for another reason"
