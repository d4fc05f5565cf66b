#!/usr/bin/env bash
# During an upgrade, each version catches up with a snapshot of the other.  A member that 0.2.0 left far behind also does.
# test: needs=releases
set -eu
ENSEMBLE_SECURE=no # snapshots do not depend on it, and members start faster
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

CURRENT=$SYNOD_BIN

# catch_up NAME PROGRAMS SOURCE_PROGRAMS SOURCE...: NAME misses so much that the sources can only send a snapshot.
catch_up() {
	local name=$1 programs=$2 source_programs=$3 source segment
	shift 3
	member_stop "$name"
	segment=$(cd "$ENSEMBLE_DIR/$name/journal" && printf '%s\n' *.seg | tail -n 1)
	for source in "$@"; do
		until_true is_trimmed "$source" "$(printf '%08d.seg' $((10#${segment%.seg} + 3)))"
	done
	# A running member also has the end of the log in memory.
	for source in "$@"; do
		member_stop "$source"
	done
	for source in "$@"; do
		SYNOD_BIN=$source_programs member_start "$source"
	done
	SYNOD_BIN=$programs member_start "$name"
	until_true has "$ENSEMBLE_DIR/$name.log" 'now using the snapshot from member'
	ensemble_agrees 90 || fail "the members do not agree after $name has used a snapshot"
}

# is_trimmed NAME SEGMENT: writes 1 MB; true if the journal of NAME then begins after SEGMENT.
is_trimmed() {
	"$old/synod" -q -e "$ENDPOINTS" put /filler <"$ENSEMBLE_DIR/filler" &&
		[[ $(cd "$ENSEMBLE_DIR/$1/journal" && printf '%s\n' *.seg | head -n 1) > $2 ]]
}

MEMBER_OPTIONS=(--segment-bytes 1M --journal-keep 1M)
# The schema of 0.2.0 differs most from today's.
for version in $(tested_releases 0.2.0 "$LATEST_RELEASE"); do
	released_build "$version" || skip "the git history does not contain $version"
	echo "snapshots after $version"
	old=${RELEASED_BIN[$version]}
	SYNOD_BIN=$old ensemble_start a b c
	head -c 1000000 /dev/urandom >"$ENSEMBLE_DIR/filler"
	if [ "$version" = "$LATEST_RELEASE" ]; then
		catch_up c "$CURRENT" "$old" a b
		catch_up a "$old" "$CURRENT" b c
	else
		catch_up c "$CURRENT" "$CURRENT" a b
	fi
	ensemble_cleanup
done
