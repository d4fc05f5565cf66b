#!/usr/bin/env bash
# No lookup is empty while all instances are cut off, even during an upgrade from 0.3.0, a leader change or a restart.
#
# fleet/partition.py has the scenarios.  It prints the names of the steps below, and waits until each is done.
# shellcheck disable=SC2317 # the steps are called by their names
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
need_tool drill ldnsutils

restart() {
	member_stop "$1"
	member_start "$1"
	ensemble_agrees 60
}

elect() {
	[ "$(ensemble_leader)" = "$1" ] || { setup_synod -q member transfer "$1" && ensemble_elects "$1"; }
}

lead() {
	until_true elect "$1"
}

has_level_3() {
	setup_synod status --json | jq -e '[.members[].level] | min >= 3'
}

await_upgrade() {
	until_true has_level_3
}

# old_add SERVICE CHECK
old_add() {
	"${RELEASED_BIN[0.3.0]}/synod" -q service add "$1" --id one --port 80 --check "$2" --initial-status passing --deregister-after 1
}

is_dormant() {
	setup_synod get "/services/$1/one" | grep -q '"dormant":true'
}

released_build 0.3.0 || skip "the history does not contain 0.3.0"
ENSEMBLE_GATEWAYS=yes
SYNOD_BIN=${RELEASED_BIN[0.3.0]} ensemble_start a b c
export ENSEMBLE_PKI ENSEMBLE_SYNOD SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user server read,write,create,delete,watch /services
ensemble_user caller read,watch /services
restart c

mkfifo "$ENSEMBLE_DIR/steps" "$ENSEMBLE_DIR/done"
SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python:$PYTHONPATH \
	"${SYNOD_PYTHON[@]}" -B -u tests/system/discovery/fleet/partition.py "${MEMBER_HTTP[c]}" "${MEMBER_DNS[c]}" \
	>"$ENSEMBLE_DIR/steps" <"$ENSEMBLE_DIR/done" &
driver=$!
while read -ra step <&5; do
	"${step[@]}" 5<&- 6>&-
	echo >&6
done 5<"$ENSEMBLE_DIR/steps" 6>"$ENSEMBLE_DIR/done"
wait "$driver"

# Release 0.3.0 preserves the mark of a dormant instance, which must not hide it once its check passes.
old_add reported ttl:1
old_add probed tcp:10.77.0.99:80 # no host on the bridge has this address
until_true is_dormant reported
until_true is_dormant probed
old_add reported ttl:10m
old_add probed "tcp:${MEMBER_CLIENTS[c]}"
"${RELEASED_BIN[0.3.0]}/synod" -q service report reported one passing
until_true setup_synod resolve reported
until_true setup_synod resolve probed
for name in a b c; do
	member_stop "$name"
done
