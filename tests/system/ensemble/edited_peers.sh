#!/usr/bin/env bash
# The peers of an ensemble of one are edited to three, and its own address changes with them, as it does when the first
# one was a loopback address.  The new members must not found a second ensemble.  Nor may the first member, when it
# loses its disk after the ensemble has grown.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a
synod -q -e "$ENDPOINTS" put /key old
member_stop a

ensemble_ports a b c
member_start a
until_true synod -e "${MEMBER_CLIENTS[a]}" get /key
for name in b c; do
	member_start "$name"
done
for name in b c; do
	until_true has "$ENSEMBLE_DIR/$name.log" 'needs every initial member: waiting for a'
done
[ "$(synod -e "$ENDPOINTS" --timeout 60 get /key)" = old ] || fail "a new client does not find the first ensemble"
synod -e "${MEMBER_CLIENTS[b]}" status >"$ENSEMBLE_DIR/status" 2>&1 || true
has "$ENSEMBLE_DIR/status" 'waiting for a' || fail "the status does not name the missing member: $(cat "$ENSEMBLE_DIR/status")"
for name in a b c; do
	member_stop "$name" || fail "$name does not stop cleanly: $(tail -n 5 "$ENSEMBLE_DIR/$name.log")"
	rm -r "${ENSEMBLE_DIR:?}/$name"
done

ensemble_ports a
member_start a
ensemble_serves a
member_join d "$(synod -q -e "$ENDPOINTS" member add d "127.0.0.1:$(free_port)" --learner)"
until_true synod -e "${MEMBER_CLIENTS[d]}" stat /
member_kill a
rm -r "${ENSEMBLE_DIR:?}/a"
member_start a
ends 1 "${MEMBER_PID[a]}"
MEMBER_PID[a]=
has "$ENSEMBLE_DIR/a.log" 'member d of an existing ensemble expects another data directory'
echo "neither edited peers nor an emptied founder create a second ensemble"
