#!/usr/bin/env bash
# The smallest data directory and backup of each release open without any report of damage.  The first start adds tables to
# such a database, which the stored samples are too large to show.
# test: suite=nightly subject=backup,storage needs=releases
set -eu
ENSEMBLE_SECURE=no # 0.1.0 has neither TLS nor access control
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

current=$SYNOD_BIN

# has_value VERSION [OPTION...]: starts this version, reads, and stops it.
has_value() {
	member_start a "${@:2}"
	ensemble_serves a || fail "the data of $1 does not open: $(tail -n 5 "$ENSEMBLE_DIR/a.log")"
	[ "$(synod -e "$ENDPOINTS" get /k)" = "$1" ] || fail "the value of $1 is lost"
	! grep damaged "$ENSEMBLE_DIR/a.log" || fail "the data of $1 is taken for damaged"
	member_stop a
	rm -r "$ENSEMBLE_DIR/a"
}

for version in "${RELEASED_VERSIONS[@]}"; do
	released_build "$version" || skip "the git history does not contain $version"
	backup=$ENSEMBLE_DIR/$version.db
	SYNOD_BIN=${RELEASED_BIN[$version]}
	ensemble_start a
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" put /k "$version" >/dev/null
	[ "$version" = 0.1.0 ] || "$SYNOD_BIN/synod" -e "$ENDPOINTS" backup "$backup" >/dev/null
	member_stop a
	SYNOD_BIN=$current
	has_value "$version"
	[ "$version" = 0.1.0 ] || has_value "$version" --restore "$backup"
done
echo "the smallest data of every release opens"
