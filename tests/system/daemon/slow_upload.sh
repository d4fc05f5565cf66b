#!/usr/bin/env bash
# A write that takes longer than its session's timeout is sent once, through every interface and with the latest release's library.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin
need_tool tc iproute2
need_module kazoo python3-kazoo
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
B=$SYNOD_BIN
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"

ENSEMBLE_SECURE=no # conformance/uploads.sh uses TLS
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
ensemble_start a b c
follower=a
[ "$(ensemble_leader)" != a ] || follower=b
/usr/bin/python3 -B tests/system/daemon/slow_upload.py "${MEMBER_CLIENTS[$follower]}" "${MEMBER_HTTP[$follower]}" \
	"${MEMBER_ZOOKEEPER[$follower]}" "$SYNOD_BIN/synod" "${RELEASED_BIN[$LATEST_RELEASE]}/synod"
