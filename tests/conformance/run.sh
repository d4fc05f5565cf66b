#!/usr/bin/env bash
# Builds the adapters and runs the conformance scenarios: run.sh [PYTEST_ARGUMENT...].  See README.md.
set -eu
[ $# = 0 ] || export PYTEST_ADDOPTS="${PYTEST_ADDOPTS:-} ${*@Q}" # the restart in namespaces drops the arguments
export PATH=$PATH:/usr/sbin:/sbin
SYNOD_BIN=$(realpath "${SYNOD_BIN:?names the directory of synodd and synod}")
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
need_namespaces --net --mount
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh

if [ -n "${RELEASED_MEMBERS:-}${RELEASED_ADAPTERS:-}" ]; then
	B=$SYNOD_BIN
	# shellcheck source=tests/support/released.sh
	. tests/support/released.sh
	released_build "$LATEST_RELEASE" || skip_without "the git history" "a clone of the repository"
	export RELEASED_SYNODD=${RELEASED_BIN[$LATEST_RELEASE]}/synodd
fi

CONFORMANCE_DIR=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
export CONFORMANCE_DIR
trap 'rm -rf "$CONFORMANCE_DIR"' EXIT
printf '127.0.0.1 localhost\n' >"$CONFORMANCE_DIR/hosts"
mount --bind "$CONFORMANCE_DIR/hosts" /etc/hosts

# shellcheck source=tests/conformance/build_adapters.sh
. tests/conformance/build_adapters.sh
build_adapters "$CONFORMANCE_DIR"

need_module pytest python3-pytest
run_pytest /usr/bin/python3 -c tests/conformance/pytest.ini --rootdir . || exit $(($? == 5 ? 77 : $?)) # 5: no scenario is selected
