#!/usr/bin/env bash
# Life-cycle matrix: each release before the latest is stopped, and this version starts on its data while the clients keep
# their sessions.  The rest of the state is then added, and the backups of both versions are restored.
#
#     RELEASE=0.3.0    only this one; all together are too slow for ASan
# test: suite=nightly run=alone omit=asan
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

if [ -z "${RELEASE:-}" ]; then
	for version in "${RELEASED_VERSIONS[@]}"; do
		released_build "$version" || skip "the git history does not contain $version"
	done
	# shellcheck disable=SC2016 # the inner shell expands $0
	printf '%s\n' "${RELEASED_VERSIONS[@]}" | head -n -1 | xargs -P 2 -I {} \
		bash -o pipefail -c 'RELEASE={} bash "$0" 2>&1 | sed "s/^/{}: /"' "$0"
	exit
fi

# build_state FIRST LAST: adds the parts of the state that became possible at these feature levels.
build_state() {
	local level
	for level in $(seq "$1" "$2"); do
		case $level in
		0) state build_core ;;
		1) add_member l learner && agree && state build_gateway_state ;;
		2) state build_level_2_state ;;
		3) [ "$ENSEMBLE_SECURE" = no ] || build_level_3_state ;; # it has an x509 entry
		esac
	done
}

use_release "$RELEASE"
if [ "$OLD_LEVEL" = 0 ]; then
	ENSEMBLE_SECURE=no # 0.1.0 has neither TLS nor access control
	ENSEMBLE_GATEWAYS=no
	MEMBER_OPTIONS=()
fi
[ "$OLD_LEVEL" -lt 2 ] || enable_zookeeper
ensemble_start a b c
out=$ENSEMBLE_DIR
state_start "$UNIVERSAL_CLIENT"
build_state 0 "$OLD_LEVEL"
EVENT="a backup by $RELEASE"
[ "$OLD_LEVEL" = 0 ] || backup "$out/before.db"

event "the upgrade of all members at once"
ENSEMBLE_GATEWAYS=yes
[ "$OLD_LEVEL" -ge 2 ] || enable_zookeeper
ensemble_upgrade
check
if [ "$OLD_LEVEL" -lt 3 ]; then
	build_state $((OLD_LEVEL + 1)) 3
	check
fi

event "a restart of a member, on whose data $RELEASE no longer starts"
release_refuses_data a
check a
# The pages of 0.1.0 have no checksums.  This byte of SQLite's header is the space that each page reserves for one.
[ "$(od -An -tu1 -j20 -N1 "$out/a/namespace.db")" -eq 8 ] || fail "the database of a has no checksums"

event "a backup and restore of the upgraded ensemble"
# Without access control, the ACLs of the state would refuse it.
key=()
[ "$ENSEMBLE_SECURE" != no ] || key=(-e "${MEMBER_CLIENTS[a]}" --access-key "$out/a/access.key")
synod -q backup "${key[@]}" "$out/after.db"
state save after
restore "$out/after.db"
state restored after
check

if [ "$OLD_LEVEL" != 0 ]; then
	event "a restore of the backup by $RELEASE"
	synod -q backup --verify "$out/before.db"
	restore "$out/before.db"
	state restored "$out/before.db"
	check
	until_true level_is_current
fi

lifecycle_end
