#!/usr/bin/env bash
# The property test with a fixed number of commands, so that the machine's speed decides nothing.
# test: suite=check,gate-asan subject=namespace needs=property
set -eu
: "${B:?names the build directory}"

run() {
	echo "$B/synod-property $*"
	"$B/synod-property" "$@"
}

if [[ $B == */release ]]; then
	run --light --commands 120000
	run --heavy --seeds 4
else
	run --light --first 1001 --commands 40000
fi
