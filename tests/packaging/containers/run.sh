#!/usr/bin/env bash
# Runs the tests of this folder in their own network, mount and PID namespaces, so that they reach no other host and
# leave nothing behind.  Called by `make check-containers`; the last line is "N passed, M failed".
# CLUSTERS selects clusters by their IP versions: any of 4, 6 and 4,6.
# PYTEST_ADDOPTS="-k compose" selects tests, and FLAVOUR=asan puts the sanitized programs into the image.
#
# The code blocks of docs/operating/kubernetes.md run against a real control plane.  The IPv6 and dual-stack clusters have a
# 30 s DNS cache, and the IPv4 one has shorter delays.  test_manifests.py checks that `kubectl delete -k` reaches no data, and
# that the documented upgrade from each release prunes nothing under the rules of Argo CD and Flux.
#
# The tests need root and micromamba, but no container engine: the image's file system runs in namespaces and a chroot.
# The kubelet, kube-proxy, CoreDNS, storage drivers and `kubectl exec` have substitutes.  Docker, Podman, Argo CD, Flux, the
# Prometheus Operator, `port-forward`, resource limits and seccomp are not run.
set -eu -o pipefail
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
namespaces=(unshare --mount --net --pid --mount-proc --fork --kill-child)

if [ "${1:-}" = isolated ]; then
	place=$2
	mount -t tmpfs tmpfs "$place"
	mount -t tmpfs tmpfs /run
	# Status 5 means that PYTEST_ADDOPTS selects none of these tests.
	env -i PATH="$SYNOD_BIN:$PATH:/usr/sbin:/sbin" HOME="$place" SYNOD_BIN="$SYNOD_BIN" PYTEST_ADDOPTS="${PYTEST_ADDOPTS:-}" \
		IP_VERSIONS="$3" PYTHONPATH="$PWD/tests/support" PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 /usr/bin/python3 -B -m pytest -v --exitfirst --tb=short \
		-p no:cacheprovider --basetemp "$place/tests" "${@:4}" || [ $? = 5 ]
	exit
fi

if [ "$(id -u)" != 0 ] || ! "${namespaces[@]}" true 2>/dev/null; then skip "running containers needs root and namespaces"; fi
place=$(mktemp -d) status=0
trap 'rm -r "$place"' EXIT
declare -A runs

# start IP_VERSIONS PYTEST_ARGUMENT...: the clusters mostly wait, so they run at the same time.
start() {
	[[ " ${CLUSTERS:-$1} " == *" $1 "* ]] || return 0
	setpriv --pdeathsig KILL "${namespaces[@]}" bash "$0" isolated "$place" "$@" >"$place/$1.log" 2>&1 &
	runs[$1]=$!
}

start 4 tests/packaging/containers --ignore=tests/packaging/containers/test_{ipv6,dual_stack}.py
start 6 tests/packaging/containers/test_ipv6.py
start 4,6 tests/packaging/containers/test_dual_stack.py
for versions in "${!runs[@]}"; do
	wait "${runs[$versions]}" || status=$?
	cat "$place/$versions.log"
done
awk '/::.* PASSED/ { passed++ } /::.* (FAILED|ERROR)/ { failed++ }
	END { print passed + 0 " passed, " failed + 0 " failed"; exit !passed }' "$place"/*.log
exit "$status"
