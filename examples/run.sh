#!/usr/bin/env bash
# `make example-LANGUAGE`: runs that tour, which make has built.  Unless the environment names an ensemble, it uses that of a running demo.
#
#     SYNOD_BIN=DIRECTORY   the build
set -eu

cd "$(dirname "$0")/.."
bin=$(realpath "${SYNOD_BIN:-build/release}")

# The processes of a demo hold its lock.
use_demo() {
	local pids
	for pids in "$bin"/demo/*/pids; do
		if [ -e "$pids" ] && ! flock --nonblock "${pids%/pids}.lock" true; then
			# shellcheck source=/dev/null
			. "${pids%pids}env"
			return
		fi
	done
	echo "no demo is running: start one with 'make demo KEEP=1', or set SYNOD_ENDPOINTS" >&2
	exit 1
}

[ -n "${SYNOD_ENDPOINTS:-}${SYNOD_CREDENTIALS:-}" ] || use_demo
case ${1:-} in
c) exec "$bin/examples/tour" ;;
cpp) exec "$bin/examples/tour_cpp" ;;
python) SYNOD_LIBRARY=$bin/libsynod.so PYTHONPATH=client/python exec python3 -B examples/python/tour.py ;;
go) cd examples/go && exec go run . ;;
java) exec java -cp "$bin/../java/jars/*" examples/java/Tour.java ;;
typescript) exec node "$bin/../typescript/example/tour.mjs" ;;
spring) exec java -jar "$bin/../java/example/shop.jar" ;;
esac
echo "usage: $0 c|cpp|python|go|java|typescript|spring" >&2
exit 2
