#!/usr/bin/env bash
# `synod restore` survives the loss of the leader.  Without a quorum it fails, and a second run completes it.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() { tail -n 5 "$out/report" "$out/errors"; }

contents() { setup_synod dump -0 /large | cksum; }

# restore_while_killing MEMBER: sets status.  The report is larger than a pipe, so the restore cannot end before the kill.
restore_while_killing() {
	setup_synod -q delete -r /large
	synod restore "${@:2}" "$out/backup" /large 2>"$out/errors" |
		{ head -n 300 >/dev/null && kill -KILL "${MEMBER_PID[$1]}" && cat >"$out/report"; }
	status=${PIPESTATUS[0]}
	wait "${MEMBER_PID[$1]}" 2>/dev/null || true
	MEMBER_PID[$1]=
}

# After a clear failure, the same command must complete the restore.
run_again() {
	[ "$status" != 0 ] || fail "the restore reported success"
	has "$out/errors" 'incomplete: .* run the same command again'
	synod restore "$out/backup" /large >"$out/report" 2>"$out/errors"
}

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
printf 'put -p /large/a-name-that-fills-the-pipe-%s value\n' {1..60}/{1..50} | setup_synod txn >/dev/null
before=$(contents)
setup_synod -q backup "$out/backup"

first=$(ensemble_leader)
restore_while_killing "$first" --timeout 120
# On a slow machine, the session can expire during the election.
[ "$status" = 0 ] || run_again
[ "$(contents)" = "$before" ]

restore_while_killing "$(ensemble_leader)" --timeout 3
member_start "$first"
run_again
[ "$(contents)" = "$before" ]
