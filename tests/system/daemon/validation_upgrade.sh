#!/usr/bin/env bash
# `synodd -n` fails beside a running member of a release below feature level 8, and passes once that member is stopped.
# It needs no credentials.  tests/packaging/systemd/run.sh covers a hold, and the Debian package, which runs this check.
# test: suite=nightly
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

# check_release VERSION STATUS: of the check beside the running member.
check_release() (
	local level=${RELEASED_LEVEL[$1]} command
	[ "$level" != 0 ] || ENSEMBLE_SECURE=no # it has no TLS
	SYNOD_BIN=${RELEASED_BIN[$1]}
	ensemble_start a
	export SYNOD_ENDPOINTS=$ENDPOINTS
	[ "$level" = 0 ] || until_true eval "synod status --json | jq -e '.members[0].level == $level'"
	synod -q put /kept value
	mapfile -d '' command <"/proc/${MEMBER_PID[a]}/cmdline"
	command=(env -u SYNOD_CREDENTIALS "$ENSEMBLE_BIN/synodd" "${command[@]:1}" -n)

	exits "$2" "${command[@]}" 2>"$ENSEMBLE_DIR/said"
	if [ "$2" != 0 ]; then
		has "$ENSEMBLE_DIR/said" "is at feature level $level, but .* needs level 8"
		has "$ENSEMBLE_DIR/said" 'synod upgrade finalize.*or stop all members'
	fi
	member_stop a
	"${command[@]}"

	# The checks have changed nothing that would keep the release from starting.
	member_start a
	ensemble_serves a
	ensemble_upgrade
	[ "$(synod get /kept)" = value ]
	"${command[@]}"
)

for version in 0.1.0 0.9.0 0.10.0; do
	released_build "$version" || skip "the git history does not contain $version"
done
check_release 0.1.0 1
check_release 0.9.0 1
check_release 0.10.0 0
