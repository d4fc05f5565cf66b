#!/usr/bin/env bash
# A quota that is used up, of which the file system's free space says nothing: growth is refused, the rest
# goes on, the log says it once, and all is well again by itself.
set -eu
: "${CC:=cc}"
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# A member whose files have a quota: see tests/preload/quota.c.
member_prefix() {
	MEMBER_PREFIX=(env "QUOTA_DIRECTORY=$ENSEMBLE_DIR/$1" "LD_PRELOAD=$base/quota.so")
}
MEMBER_OPTIONS=(--log-level debug)

# How often the log has a line like this.
times() {
	grep -c "$1" "$ENSEMBLE_DIR/a.log"
}

has_tried_again() {
	[ "$(times 'reopened the database')" -ge 4 ]
}

is_refused() {
	! synod --timeout 5 put /grow x 2>"$base/refused" && grep -q 'disk space' "$base/refused"
}

base=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$base"' EXIT
"$CC" -D_GNU_SOURCE -shared -fPIC -o "$base/quota.so" tests/preload/quota.c -ldl
ensemble_start a
trap 'ensemble_cleanup; rm -rf "$base"' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS
synod put /kept 1 >/dev/null
synod put /gone 1 >/dev/null

touch "$ENSEMBLE_DIR/a.used-up"
(until_true is_refused) || fail "not refused with the reason: $(cat "$base/refused")"
[ "$(synod get /kept)" = 1 ] || fail "reads do not go on"
synod delete /gone >/dev/null
until_true has_tried_again
[ "$(times 'cannot commit')" = 1 ] || fail "said $(times 'cannot commit') times"
until_true [ ! -e "$ENSEMBLE_DIR/a/ballast" ] # what was held back is for this

rm "$ENSEMBLE_DIR/a.used-up"
until_true synod --timeout 5 put /grow x
until_true grep -q 'commits have resumed' "$ENSEMBLE_DIR/a.log"
until_true [ -e "$ENSEMBLE_DIR/a/ballast" ]
member_kill a
member_start a
[ "$(synod get /grow)" = x ] || fail "what was written then is lost"
exits 3 synod get /gone 2>/dev/null
