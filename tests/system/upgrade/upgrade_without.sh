#!/usr/bin/env bash
# A member of the first release has lost its disk, which nobody could replace then.  The others are upgraded, and
# replace it; as long as it is only away, it may come back as it was.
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
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

SYNOD_BIN=${RELEASED_BIN[0.1.0]}
ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
SYNOD_BIN=$current
synod put /kept value >/dev/null || fail "no write"
member_stop c || fail "c did not stop"

member_stop a || fail "a did not stop"
member_start a
until_true synod put /a new
refused=$(synod member replace c d "127.0.0.1:$(free_port)" 2>&1) && fail "b would not understand its journal"
# b says so itself if it leads, in the words that it has.
grep -Eq 'every member must run synod 0.2.0|upgrade the server' <<<"$refused" || fail "$refused"
member_stop b || fail "b did not stop"
member_start b
until_true synod put /b new

synod member demote b 2>"$ENSEMBLE_DIR/refused" && fail "c may still come back as it was"
grep -q 'a permanently failed member can be replaced' "$ENSEMBLE_DIR/refused" || fail "$(cat "$ENSEMBLE_DIR/refused")"
SYNOD_BIN=${RELEASED_BIN[0.1.0]} member_start c
ensemble_agrees 30 || fail "c did not come back as it was"
member_kill c
mv "$ENSEMBLE_DIR/c" "$ENSEMBLE_DIR/c.before"

joins=$(synod member replace c d "127.0.0.1:$(free_port)") || fail "a member that is gone for good cannot be replaced"
member_join d "$joins"
ENDPOINTS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[b]},${MEMBER_CLIENTS[d]} SYNOD_ENDPOINTS=$ENDPOINTS
has_taken_its_place() {
	[ "$(synod member list | awk '$8 == "voter" { printf "%s ", $1 }')" = "a b d " ]
}
until_true has_taken_its_place
member_kill b
[ "$(synod get /kept)" = value ] || fail "d does not count"
