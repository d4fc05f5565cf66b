# Runs the code blocks of docs/operating/troubleshooting.md; see harness.sh.
# shellcheck shell=bash

deploy
synod -q put /kept value
synod status --wait 60 >/dev/null

eventually try 'First steps' 1 # `synod status` fails during an election
printed '^kept'
on a run 'A member does not start'

member_kill b
member_kill c
run 'Requests fail with NO_QUORUM or TIMEOUT'
printed '^kept'
exits 7 synod put /kept other --timeout 1
