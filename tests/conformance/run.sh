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

# build_adapter NAME: writes its command line to NAME.command.  Call it in a subshell.
build_adapter() {
	report_failures
	ADAPTER_DIR=$CONFORMANCE_DIR/$1 ADAPTER_COMMAND=()
	mkdir "$ADAPTER_DIR"
	if [ -n "${RELEASED_ADAPTERS:-}" ]; then
		cd "$RELEASES/$LATEST_RELEASE"
		SYNOD_BIN=${RELEASED_BIN[$LATEST_RELEASE]}
	fi
	# shellcheck source=/dev/null
	. "tests/conformance/adapters/$1/adapter.sh"
	printf '%s\n' "${ADAPTER_COMMAND[@]}" >"$ADAPTER_DIR.command"
}

for name in ${ADAPTERS:-$(ls tests/conformance/adapters)}; do
	build_adapter "$name" > >(sed "s/^skipped: /skipped part: the $name adapter: /") &
	wait $! || [ $? = 77 ] || fail "cannot build the $name adapter"
done
compgen -G "$CONFORMANCE_DIR/*.command" >/dev/null || skip "no adapter can run on this machine"

run_pytest -c tests/conformance/pytest.ini --rootdir . || exit $(($? == 5 ? 77 : $?)) # 5: no scenario is selected
