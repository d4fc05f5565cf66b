#!/usr/bin/env bash
# Runs the tests of this folder in their own network, mount and PID namespaces, so that they reach no other host and
# leave nothing behind.  Called by `make check-containers`; the last line is "N passed, M failed".
set -eu -o pipefail
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
namespaces=(unshare --mount --net --pid --mount-proc --fork --kill-child)

if [ "${1:-}" != isolated ]; then
	if [ "$(id -u)" != 0 ] || ! "${namespaces[@]}" true 2>/dev/null; then skip "running containers needs root and namespaces"; fi
	place=$(mktemp -d)
	trap 'rmdir "$place"' EXIT
	setpriv --pdeathsig KILL "${namespaces[@]}" bash "$0" isolated "$place"
	exit
fi

place=$2 status=0
mount -t tmpfs tmpfs "$place"
mount -t tmpfs tmpfs /run
env -i PATH="$SYNOD_BIN:$PATH:/usr/sbin:/sbin" HOME="$place" SYNOD_BIN="$SYNOD_BIN" PYTEST_ADDOPTS="${PYTEST_ADDOPTS:-}" \
	PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 /usr/bin/python3 -B -m pytest -v --exitfirst --tb=short -p no:cacheprovider \
	--basetemp "$place/tests" tests/containers | tee "$place/log" || status=$?
awk '/::.* PASSED/ { passed++ } /::.* (FAILED|ERROR)/ { failed++ } END { print passed + 0 " passed, " failed + 0 " failed" }' "$place/log"
exit "$status"
