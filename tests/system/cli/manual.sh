#!/usr/bin/env bash
# Runs the code blocks of the manual's task pages against real members.
# tests/manual/<page>.sh drives docs/*/<page>.md.
#
#     MANUAL_PAGES="backup locks"     only these pages
# test: run=early
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

PATH=$PATH:/usr/sbin:$PWD/build/ci/consul/bin
need_tool curl
need_tool jq
need_tool sqlite3
need_tool dig bind9-dnsutils
need_tool ip iproute2
need_tool pytest-3 python3-pytest
need_tool /usr/share/zookeeper/bin/zkCli.sh zookeeper

# The pages name fixed addresses and ports, so each gets a network namespace of its own.
isolated=(unshare --net)
"${isolated[@]}" true 2>/dev/null || isolated+=(--map-root-user)
"${isolated[@]}" true 2>/dev/null || skip "cannot create a network namespace"

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

run_page() {
	local start=$SECONDS
	if "${isolated[@]}" bash tests/manual/harness.sh "$1" >"$logs/$1" 2>&1 </dev/null; then
		echo "$1.md: passed in $((SECONDS - start)) s"
		rm "$logs/$1"
	fi
}

for page in ${MANUAL_PAGES:-deployment git-to-nginx backup consul-migration security libraries certificates upgrades monitoring troubleshooting comparison \
	getting-started service-discovery rolling-deployments leader-election locks queues configuration limits zookeeper \
	zookeeper-migration rejoining rollback older-releases python python-testing README}; do
	if [ "$page" = comparison ]; then
		have_tool etcd etcd-server || continue
		have_tool etcdctl etcd-client || continue
	fi
	[ "$page" != git-to-nginx ] || { have_tool nginx nginx-light && have_tool git; } || continue
	[ "$page" != consul-migration ] || have_tool consul || continue
	[ "$(jobs -pr | wc -l)" -lt 3 ] || wait -n || true
	run_page "$page" &
done
wait

# Only the logs of failed pages are left.
! grep -rh '' "$logs" || fail "these pages failed: $(ls -m "$logs")"
