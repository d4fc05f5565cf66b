#!/usr/bin/env bash
# `synod lock` keeps its command through an outage of 40 % of the session timeout, whenever that begins.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
cd "$ENSEMBLE_DIR"
synod lock --session-timeout 20 /locks/job -- sh -c 'touch held; until [ -e over ]; do sleep 0.1; done' &
holder=$!
until_true test -e held

# Just before a third of the timeout, when the libraries first renew.  The command is stopped at 60 %.
sleep 5.5
kill -STOP "${MEMBER_PID[a]}"
sleep 8
kill -CONT "${MEMBER_PID[a]}"
touch over
wait "$holder" || fail "synod lock exited with status $?"
