#!/usr/bin/env bash
# Rehearses the manual's procedures on a site with bystanders: `make check-site`.  See README.md.
set -eu
export SITE_PROCESS=${SITE_PROCESS:-$$} # the ID outside the namespaces
SYNOD_BIN=$(realpath "${SYNOD_BIN:?names the build directory}")
programs=$(realpath -e "${SITE_BIN:-$SYNOD_BIN}")
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
export MEMBERS=${MEMBERS:-3}
[[ $MEMBERS == [35] ]] || fail "MEMBERS is '$MEMBERS', but must be 3 or 5"
for name in SEED FIRST ROUNDS; do
	[[ ${!name:-} =~ ^[0-9]*$ ]] || fail "$name is '${!name}', but must be a number"
done
need_tool nft nftables
need_tool tc iproute2
need_module dnslib python3-dnslib
need_module kazoo python3-kazoo
need_module pytest python3-pytest
# shellcheck source=tests/support/distant_members.sh
. tests/support/distant_members.sh
# shellcheck source=tests/conformance/build_adapters.sh
. tests/conformance/build_adapters.sh

# shellcheck source=tests/support/released.sh
. tests/support/released.sh
if [[ " ${STEPS:-upgrade} " == *" upgrade "* ]]; then
	released_build "$LATEST_RELEASE" || fail "the step 'upgrade' needs $LATEST_RELEASE from the git history"
fi

ensemble_prepare
export ENSEMBLE_DIR
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$ENSEMBLE_DIR/slow_sync.so" tests/preload/slow_sync.c
mkdir "$ENSEMBLE_DIR/adapters"
build_adapters "$ENSEMBLE_DIR/adapters"

# A round trip takes twice the sum of two hosts' delays: 20 ms from a to b, 36 ms from a to c, and 40 ms from b to c.
add_host a 10.78.0.1 4
add_host b 10.78.0.2 6
add_host c 10.78.0.3 14
if [ "$MEMBERS" = 5 ]; then
	add_host d 10.78.0.4 2
	add_host e 10.78.0.5 10
fi
add_host web1 10.78.0.11 1
add_host web2 10.78.0.12 5
add_host web3 10.78.0.13 1

export PYTHONPATH=$PYTHONPATH:$PWD/client/python:$PWD/tests/conformance:$PWD/tests/python PYTHONPYCACHEPREFIX=$SYNOD_BIN/pycache
export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 SITE_LOGS=${SITE_LOGS:-$SYNOD_BIN/log/site}
trap : INT # the driver reports the interruption, and then ends
SYNOD_BIN=$programs RELEASE_BIN=${RELEASED_BIN[$LATEST_RELEASE]} "${SYNOD_PYTHON[@]/#python3//usr/bin/python3}" -u tests/site/main.py || builtin exit
