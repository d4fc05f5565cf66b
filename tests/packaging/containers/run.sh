#!/usr/bin/env bash
# Runs the tests of this folder in their own network, mount and PID namespaces, so that they reach no other host and
# leave nothing behind.  Called by `make check-containers`; the last line is "N passed, M failed".
# PYTEST_ADDOPTS="-k compose" selects tests, and FLAVOUR=asan puts the sanitized programs into the image.
#
# test_manifests.py checks that `kubectl delete -k` reaches no data, and that the documented upgrade from each release
# prunes nothing under the rules of Argo CD and Flux.  tests/packaging/kubernetes runs the manifests.
#
# The tests need root and micromamba, but no container engine: the image's file system runs in namespaces and a chroot.
set -eu -o pipefail
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
namespaces=(unshare --mount --net --pid --mount-proc --fork --kill-child)

if [ "${1:-}" = isolated ]; then
	place=$2
	mount -t tmpfs tmpfs "$place"
	mount -t tmpfs tmpfs /run
	env -i PATH="$SYNOD_BIN:$PATH:/usr/sbin:/sbin" HOME="$place" SYNOD_BIN="$SYNOD_BIN" PYTEST_ADDOPTS="${PYTEST_ADDOPTS:-}" \
		PYTHONPATH="$PWD/tests/support" PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 /usr/bin/python3 -B -m pytest -v --exitfirst --tb=short \
		-p no:cacheprovider --basetemp "$place/tests" tests/packaging/containers
	exit
fi

if [ "$(id -u)" != 0 ] || ! "${namespaces[@]}" true 2>/dev/null; then skip "running containers needs root and namespaces"; fi
place=$(mktemp -d) status=0
trap 'rm -r "$place"' EXIT
setpriv --pdeathsig KILL "${namespaces[@]}" bash "$0" isolated "$place" 2>&1 | tee "$place/log" || status=$?
awk '/::.* PASSED/ { passed++ } /::.* (FAILED|ERROR)/ { failed++ }
	END { print passed + 0 " passed, " failed + 0 " failed"; exit !passed }' "$place/log"
exit "$status"
