#!/usr/bin/env bash
# Members of 0.3.0 abort on a Consul delete of a long prefix, and again at every start.  They start with this version
# and keep their data.
# test: needs=crashing-server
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
ulimit -c 0

aborts() {
	cat "$ENSEMBLE_DIR"/[abc].log | grep -c 'CHECK'
}

# The last member may never learn that the command was chosen.
majority_aborts() {
	local name
	until_true eval "[ \$(aborts) -ge $(($1 + 2)) ]"
	for name in a b c; do
		kill_own KILL "${MEMBER_PID[$name]}"
		wait "${MEMBER_PID[$name]}" 2>/dev/null || true
	done
}

current=$SYNOD_BIN
SYNOD_BIN=${RELEASED_BIN[0.3.0]}
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
until_true synod create --acl world:anyone:r /protected value
synod -q put -p /app/kept value
until_true member_curl a admin /v1/kv/app/kept -f
member_curl a admin "/v1/kv/app/$(printf 'n%.0s' {1..1100})?recurse" -X DELETE -m 10 || true
majority_aborts 0
before=$(aborts)
for name in a b c; do member_start "$name"; done
majority_aborts "$before"

SYNOD_BIN=$current
for name in a b c; do member_start "$name"; done
ensemble_agrees 60 || fail "the members do not start with this version"
synod -q put /after value
for name in a b c; do
	for path in /protected /app/kept /after; do
		[ "$(synod -e "${MEMBER_CLIENTS[$name]}" get "$path")" = value ] || fail "$name has lost $path"
	done
done
until_true eval "synod --json upgrade | grep '\"level\":$CURRENT_LEVEL'"
echo "an ensemble that 0.3.0 left in a crash loop starts"
