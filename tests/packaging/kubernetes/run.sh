#!/usr/bin/env bash
# Runs the code blocks of docs/operating/kubernetes.md on three clusters of cluster.sh, beside lock holders and HTTP clients.
# Called by `make check-kubernetes`; the last line is "N passed, M failed".
# CLUSTERS selects any of procedures, dual_stack and single_node, and PYTEST_ADDOPTS="-k scaling" selects tests.
set -eu -o pipefail
here=tests/packaging/kubernetes
logs=$(mktemp -d) status=0
trap 'rm -r "$logs"' EXIT
declare -A runs

# start NAME SETTING...: the clusters mostly wait, so they run at the same time.
start() {
	[[ " ${CLUSTERS:-$1} " == *" $1 "* ]] || return 0
	setpriv --pdeathsig TERM env -i PATH="$SYNOD_BIN:$PATH" SYNOD_BIN="$SYNOD_BIN" CLUSTER_TOOLS="$CLUSTER_TOOLS" CI="${CI:-}" "${@:2}" \
		PYTHONPATH="$PWD/tests/support:$PWD/tests/packaging/containers" PYTEST_ADDOPTS="${PYTEST_ADDOPTS:-}" \
		PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 $here/cluster.sh run /usr/bin/python3 -B -m pytest -v --exitfirst --tb=short \
		-p no:cacheprovider "$here/test_$1.py" >"$logs/$1" 2>&1 &
	runs[$1]=$!
}

start procedures NODES=5 DNS_CACHE_S=2
start dual_stack IP_VERSIONS=4,6
start single_node IP_VERSIONS=6 NODES=1
for name in "${!runs[@]}"; do
	# Status 5 means that PYTEST_ADDOPTS selects none of its tests, and 77 that it was skipped.
	wait "${runs[$name]}" || [[ $? =~ ^(5|77)$ ]] || status=1
	cat "$logs/$name"
done
awk '/::.* PASSED/ { passed++ } /::.* (FAILED|ERROR)/ { failed++ } /^skipped: / { skipped++ }
	END { print passed + 0 " passed, " failed + 0 " failed" (skipped ? ", " skipped " skipped" : ""); exit !(passed + skipped) }' "$logs"/*
exit "$status"
