#!/usr/bin/env bash
# Clients that hold locks move large data through one limited link, with this build and with the latest release in turn.
# Each line ends with a local bystander's longest wait, during the transfers and before them.
#
# BENCH_POINTS: KIND:CLIENTS:MEGABYTES:MEGABITS[:router]..., see tests/system/daemon/transfers.py.
# BENCH_RELEASES: the members, each with its own library.  BENCH_LIBRARY: one release's library for all of them.
set -eu
# shellcheck source=tests/support/transfers.sh
. tests/support/transfers.sh

# HTTP sends a subtree of up to 16 MiB, and ZooKeeper's protocol a listing of up to 24 MiB.
points=(
	{state,listing,values,http-values,zookeeper-values,zookeeper-pipeline}:{1:100:20,1:100:1000,10:100:1000}
	{state,listing,values,http-{state,listing,values},zookeeper-{listing,values,pipeline}}:{100:1:20,36:14:100,100:10:1000}
	state:{1:100:100,100:100:1000} late-values:36:14:100
	setting:100:0.1:2{,:router} {state,values,http-state,zookeeper-values}:{100:1:20,36:14:100}:router
	uploads:{1:1:2,30:2:20}:router
)
for point in ${BENCH_POINTS:-${points[*]}}; do
	for release in ${BENCH_RELEASES:-$LATEST_RELEASE current}; do
		library=${BENCH_LIBRARY:-$release}
		for needed in "$release" "$library"; do
			[ "$needed" = current ] || released_build "$needed"
		done
		printf '%-8s' "$release"
		(
			[ "$release" = current ] || SYNOD_BIN=${RELEASED_BIN[$release]}
			transfers_start
			transfers_run "$library" --report "$point"
			exec 2>/dev/null # the shell would report each member that it kills
		)
	done
done
