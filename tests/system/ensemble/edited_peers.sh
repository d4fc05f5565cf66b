#!/usr/bin/env bash
# The peers of an ensemble of one are edited to three, and its own address changes with them, as it does when the first
# one was a loopback address.  The new members must not found a second ensemble.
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
	until_true has "$ENSEMBLE_DIR/$name.log" 'cannot form an ensemble: member a .*WRONG_CLUSTER'
done
[ "$(synod -e "$ENDPOINTS" --timeout 60 get /key)" = old ] || fail "a new client does not find the first ensemble"
member_stop a || fail "the member does not stop cleanly: $(tail -n 5 "$ENSEMBLE_DIR/a.log")"
echo "edited peers with a new address found no second ensemble"
