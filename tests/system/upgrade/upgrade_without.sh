#!/usr/bin/env bash
# A member of the first release has lost its disk, and that release cannot replace it.  This version starts on the other
# two, serves without it, and replaces it.
set -eu
ENSEMBLE_SECURE=no # 0.1.0 has neither TLS nor access control
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.1.0 || skip "the git history does not contain 0.1.0"
old=${RELEASED_BIN[0.1.0]}

failure_context() { tail -n 5 "$ENSEMBLE_DIR"/*.log; }

SYNOD_BIN=$old ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
"$old/synod" -q put /kept value
for name in c b a; do member_stop "$name"; done

member_start a
member_start b
until_true synod put /after upgrade

# The first release can neither join nor open a directory again.
SYNOD_BIN=$old member_start c
until_true has "$ENSEMBLE_DIR/c.log" 'upgrade it to synod [0-9.]* or later'
member_kill c
member_stop b
SYNOD_BIN=$old member_start b
! wait "${MEMBER_PID[b]}" || fail "0.1.0 has run on the directory of this version"
has "$ENSEMBLE_DIR/b.log" 'newer format; upgrade synodd' || fail "0.1.0 has failed for another reason"
member_start b
until_true synod put /after restart

joins=$(synod member replace c d "127.0.0.1:$(free_port)") || fail "the lost member cannot be replaced"
member_join d "$joins"
ENDPOINTS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[b]},${MEMBER_CLIENTS[d]} SYNOD_ENDPOINTS=$ENDPOINTS
has_taken_its_place() {
	[ "$(synod member list | awk '$8 == "voter" { printf "%s ", $1 }')" = "a b d " ]
}
until_true has_taken_its_place
member_kill b
[ "$(synod get /kept)" = value ] || fail "d does not count"
