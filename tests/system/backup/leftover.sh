#!/usr/bin/env bash
# Two members are restored while the third still runs with the old data.  New clients use the ensemble that has a
# quorum, and `synod status` and `synod doctor` report the other one.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

leads() {
	[ "$(ensemble_leader)" = "$1" ]
}

# Leadership goes from $1 to $2, asked for at $3 alone.  The command only starts a transfer, and on a busy machine
# another member can win the election, so the caller repeats this.
transfers() {
	leads "$1" || { synod -q member transfer "$1" && ensemble_elects "$1"; } || return
	synod -q -e "${MEMBER_CLIENTS[$3]}" member transfer "$2" && ensemble_elects "$2"
}

names_dead_member() {
	synod status | grep -q '^b  *unreachable'
}

reports_two_ensembles() {
	local code=0
	synod status >"$out/status" || code=$?
	[ "$code" = 1 ] && has "$out/status" 'DIFFERENT ENSEMBLES' &&
		has "$out/status" '^c is not participating: .* another ensemble' && has "$out/status" '^2 of 3 members reachable'
}

ENSEMBLE_SECURE=yes
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
! grep 'warning.*\(dial again\|: reconnect\)' "$ENSEMBLE_DIR"/?.log || fail "a healthy first start logs refusals"
until_true transfers b c a
ensemble_user ann read /app
as_user ann refuses 1 "user 'ann' lacks the admin permission on /" --timeout 30 member transfer a

synod -q put /k restored
synod -q backup "$out/backup.db"
synod -q put /k leftover
ensemble_agrees 60
member_kill b
until_true names_dead_member
member_kill a
rm -r "${ENSEMBLE_DIR:?}/a" "${ENSEMBLE_DIR:?}/b"
member_start a --restore "$out/backup.db"
member_start b --restore "$out/backup.db"
until_true synod -e "${MEMBER_CLIENTS[a]}" get /k
until_true synod -e "${MEMBER_CLIENTS[b]}" get /k
until_true has "$ENSEMBLE_DIR/c.log" 'no leader with a quorum'

# Each client begins with a random endpoint: all sixteen miss c once in 650 runs.
for _ in {1..16}; do
	[ "$(synod --timeout 30 get /k)" = restored ] || fail "a new client did not find the quorum"
	[ "$(synod --timeout 30 get /k --consistency local)" = restored ] || fail "a local read came from c"
done

until_true reports_two_ensembles
synod doctor -q >"$out/doctor" && fail "doctor finds nothing"
has "$out/doctor" 'belong to different ensembles' || fail "$(cat "$out/doctor")"
