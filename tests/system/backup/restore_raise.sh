#!/usr/bin/env bash
# Fencing tokens grow through raises of the revision and restores in any order, also after a restore by 0.3.0.
set -eu
ENSEMBLE_SECURE=yes
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.3.0 || skip "the git history does not contain 0.3.0"

# token_grows EVENT [COMMAND]
token_grows() {
	local token
	token=$("${2:-synod}" lock /lock -- printenv SYNOD_LOCK_TOKEN)
	[ "$token" -gt "$highest" ] || fail "token $token after $1 is not above $highest"
	[ "$token" -lt $((1 << 53)) ] || fail "token $token after $1 is not exact in JSON"
	highest=$token
}

raise() {
	SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$sources/client/python "${SYNOD_PYTHON[@]}" -B -c "import synod
with synod.Client() as client: client.raise_revision($1)"
	token_grows "a raise to $1"
}

restore_member() {
	[ -z "${MEMBER_PID[$1]}" ] || member_kill "$1"
	rm -r "${ENSEMBLE_DIR:?}/$1"
	member_start "$1" --restore "$ENSEMBLE_DIR/$2.db"
}

restore() {
	member_kill b
	restore_member a "$1"
	restore_member b "$1"
	until_true synod put /restored "$1"
	token_grows "the restore of $1.db"
}

SYNOD_BIN=${RELEASED_BIN[0.3.0]} sources=$RELEASES/0.3.0 highest=0
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
member_kill c
token_grows "the start"
synod -q backup "$ENSEMBLE_DIR/first.db"
raise $((5 << 32))
synod -q backup "$ENSEMBLE_DIR/low.db"
raise $((1 << 52))
synod -q backup "$ENSEMBLE_DIR/high.db"
restore high

SYNOD_BIN=$ENSEMBLE_BIN sources=.
for name in a b; do member_kill "$name"; done
for name in a b; do member_start "$name"; done
until_true synod put /upgraded yes
token_grows "the upgrade"

# The two versions derive different revisions from one backup, so their restores must not form one ensemble.
restore_member c high
until_true has "$ENSEMBLE_DIR/c.log" WRONG_CLUSTER
member_kill c

restore low
restore first
raise $((1 << 52))
synod -q backup "$ENSEMBLE_DIR/restored.db"
restore restored
restore first
until_true eval "member_curl a admin /metrics | grep -Ex 'synod_member_revision [0-9]{16}'"

# `synod restore` takes a new ensemble above 2^52, and a restore of that ensemble goes higher still.
synod -q backup "$ENSEMBLE_DIR/moved.db"
other=127.0.0.1:$(free_port)
at_other() { env -u SYNOD_CREDENTIALS "$ENSEMBLE_SYNOD" -e "$other" "$@"; }
start_other() {
	member_spawn other "$SYNOD_BIN/synodd" --name other --peers "other=127.0.0.1:$(free_port)" --clients "$other" "$@"
	until_true at_other put /started yes
}
start_other --data "$ENSEMBLE_DIR/other"
at_other -q restore --force "$ENSEMBLE_DIR/moved.db" /restored
token_grows "synod restore" at_other
at_other -q backup "$ENSEMBLE_DIR/other.db"
member_kill other
start_other --data "$ENSEMBLE_DIR/again" --restore "$ENSEMBLE_DIR/other.db"
token_grows "the restore of other.db" at_other
echo "fencing tokens grow through raises and restores"
