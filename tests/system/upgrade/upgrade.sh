#!/usr/bin/env bash
# An ensemble goes from the first release to this version and back, member by member, while clients of both
# versions write, watch, and hold locks; once every member has this version it goes on to a newer feature level,
# and an old one stays out.
# test: run=early
set -eu
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.1.0 || skip "the git history does not contain 0.1.0"

current=$SYNOD_BIN
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # 0.1.0 has neither TLS nor access control
# shellcheck source=tests/support/load.sh
. tests/support/load.sh

failure_context() { tail -n 5 "$ENSEMBLE_DIR"/*.log; }

# as VERSION MEMBER: stop it, and start it with the programs of that version.
as() {
	[ -z "${MEMBER_PID[$2]:-}" ] || member_stop "$2" || fail "$2 did not stop"
	SYNOD_BIN=$1 member_start "$2"
}

written=0
large=0$(printf '%050000d' 0 | tr 0 x)
# Both clients write and read, and all members have the same state.
works() {
	local client
	for client in "${RELEASED_BIN[0.1.0]}" "$current"; do
		written=$((written + 1))
		"$client/synod" -e "$ENDPOINTS" put "/k$written" "v$written" >/dev/null || fail "$1: no write"
		"$client/synod" -e "$ENDPOINTS" create -s /job- >/dev/null || fail "$1: no sequential node"
		[ "$("$client/synod" -e "$ENDPOINTS" get /k1)" = v1 ] || fail "$1: the first value is lost"
		# Newer databases keep it elsewhere, once it is written again.
		[ "$("$client/synod" -e "$ENDPOINTS" get /large)" = "$large" ] || fail "$1: the large value is another"
		large=$written${large#"$((written - 1))"}
		"$client/synod" -e "$ENDPOINTS" put /large "$large" >/dev/null || fail "$1: no large write"
	done
	# An import hands over a counter, which old members know nothing of.
	"$current/synod" -e "$ENDPOINTS" import "$ENSEMBLE_DIR/tree" "/tree$written" >/dev/null || fail "$1: no import"
	[ "$("$current/synod" -e "$ENDPOINTS" create -s "/tree$written/job-")" = "/tree$written/job-0000000009" ] ||
		fail "$1: the counter was not restored"
	ensemble_agrees 60 || fail "$1: the members do not agree"
}

# takes_over MEMBER: false if it was late, and the others have chosen another one.
takes_over() {
	"$current/synod" -e "$ENDPOINTS" --timeout 30 member transfer "$1" >/dev/null && ensemble_elects "$1"
}

# A member of each version leads in turn, and clients of both work.
works_with_either() {
	local leader
	for leader in "$2" "$3"; do
		ensemble_agrees 60 || fail "$1: the members do not agree"
		takes_over "$leader" || takes_over "$leader" || takes_over "$leader" || fail "$1: $leader does not lead"
		works "$1, $leader leads"
	done
}

# Bytes that each page of a member's database has for a checksum.  0.1.0 would leave wrong ones.
checksum_bytes() {
	od -An -tu1 -j20 -N1 "$ENSEMBLE_DIR/$1/namespace.db" | tr -d ' '
}

SYNOD_BIN=${RELEASED_BIN[0.1.0]}
ensemble_start a b c
mkdir "$ENSEMBLE_DIR/tree"
printf 'kind: persistent\nsequence: 9\n' >"$ENSEMBLE_DIR/tree/.synod-node"
"${RELEASED_BIN[0.1.0]}/synod" -e "$ENDPOINTS" put /large "$large" >/dev/null
"${RELEASED_BIN[0.1.0]}/synod" -e "$ENDPOINTS" put /kept "$large" >/dev/null
works "all old"
load_start old "${RELEASED_BIN[0.1.0]}"
load_start new "$current"
# Old members cannot make a backup, and one new member is enough.
! "$current/synod" -e "$ENDPOINTS" backup "$ENSEMBLE_DIR/backup" 2>"$ENSEMBLE_DIR/refused" || fail "a backup of what?"
grep -q 'older than synod 0.2.0' "$ENSEMBLE_DIR/refused" || fail "$(cat "$ENSEMBLE_DIR/refused")"
for name in a b; do
	as "$current" "$name"
	works_with_either "$name is new" "$name" c
	"$current/synod" -e "$ENDPOINTS" backup --force "$ENSEMBLE_DIR/backup" >/dev/null || fail "$name: no backup"
done
for name in b a; do
	as "${RELEASED_BIN[0.1.0]}" "$name"
	works "$name is old again"
done
for name in a b; do
	as "$current" "$name"
	works "$name is new"
done
[ "$(checksum_bytes a)" = 0 ] || fail "a has checksums, and 0.1.0 may come back"
member_stop c || fail "c did not stop"
cp -r "$ENSEMBLE_DIR/c" "$ENSEMBLE_DIR/c.before"
as "$current" c
works "c is new"

# Now everybody knows the next level.
for _ in {1..200}; do
	grep -q 'upgrading the ensemble to it' "$ENSEMBLE_DIR"/*.log && break
	sleep 0.1
done
works "all new"
load_end || fail "all new: clients were told something wrong"
SYNOD_BIN=$current ensemble_status --timeout 30 --json >"$ENSEMBLE_DIR/status"
[ "$(grep -o "\"level\":$CURRENT_LEVEL" "$ENSEMBLE_DIR/status" | wc -l)" = 3 ] || fail "status does not show the new level"
for name in a b c; do
	[ "$(checksum_bytes "$name")" = 8 ] || fail "the database of $name has no checksums"
done
[ "$("$current/synod" -e "$ENDPOINTS" get /kept)" = "0${large#"$written"}" ] || fail "an old large value is another"
member_stop c || fail "c did not stop"
SYNOD_BIN=${RELEASED_BIN[0.1.0]} member_start c
status=0
wait "${MEMBER_PID[c]}" || status=$?
MEMBER_PID[c]=
[ "$status" != 0 ] || fail "an old synodd ended well on the directory of a newer one"
grep -q 'newer format; upgrade synodd' "$ENSEMBLE_DIR/c.log" || fail "no word about the version"

# Nor do the others let it in with the directory as it was before.
mv "$ENSEMBLE_DIR/c" "$ENSEMBLE_DIR/c.after"
mv "$ENSEMBLE_DIR/c.before" "$ENSEMBLE_DIR/c"
SYNOD_BIN=${RELEASED_BIN[0.1.0]} member_start c
for _ in {1..200}; do
	grep -q 'upgrade it to synod [0-9.]* or later' "$ENSEMBLE_DIR/c.log" && break
	sleep 0.1
done
grep -q 'upgrade it to synod [0-9.]* or later' "$ENSEMBLE_DIR/c.log" ||
	fail "the old member is not told which version it needs"
member_stop c || fail "c did not stop"
rm -r "$ENSEMBLE_DIR/c"
mv "$ENSEMBLE_DIR/c.after" "$ENSEMBLE_DIR/c"
as "$current" c
works "c is new again"
