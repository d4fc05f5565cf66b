#!/usr/bin/env bash
# Waiting for a learner that starts slowly: with the command from docs/operating/upgrades.md, and with the test harness.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

# This synodd starts only when the file "go" exists.
slow=$ENSEMBLE_DIR/slow
mkdir "$slow"
cat >"$slow/synodd" <<END
#!/bin/sh
until [ -e "$slow/go" ]; do sleep 0.02; done
exec "$(realpath "$SYNOD_BIN/synodd")" "\$@"
END
chmod +x "$slow/synodd"
command=$(synod -q member add l "127.0.0.1:$(free_port)" --learner)
SYNOD_BIN=$slow member_join l "$command"

ensemble_status --wait 60 >/dev/null || fail "status --wait has waited for a learner"
! synod -e "${MEMBER_CLIENTS[l]}" --timeout 1 stat / || fail "a read has passed through a learner that is down"
! ensemble_agrees 1 || fail "the harness has not waited for the learner"

synod -e "${MEMBER_CLIENTS[l]}" --timeout 60 stat / >/dev/null &
reader=$!
touch "$slow/go"
ensemble_agrees 60 || fail "the learner has not started"
member_curl l admin /livez -f
wait "$reader" || fail "the read has not waited for the learner"
