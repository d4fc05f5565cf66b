#!/usr/bin/env bash
# The Python package under random closing, forking, cancellation and exit: see tests/python/stress/driver.py.
#
# STRESS_ROUNDS is the number of rounds, and STRESS_FIRST the seed of the first one.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# Recording the stack of each allocation is costly, so only the repetition of one round does that.
[ "${STRESS_ROUNDS:-}" = 1 ] || export ASAN_OPTIONS=malloc_context_size=0:quarantine_size_mb=16:${ASAN_OPTIONS:-}
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh

bin=$(realpath "$SYNOD_BIN")
rounds=100
if is_sanitized; then
	rounds=1000
fi
ulimit -Ss 2048 # the size of a thread's stack, whose shadow ASan clears
exec env -u PYTHONDONTWRITEBYTECODE PYTHONPYCACHEPREFIX="$bin/pycache" PYTHONPATH="$PWD/client/python" \
	SYNOD_LIBRARY="$bin/libsynod.so.1" SYNODD="$bin/synodd" \
	"${SYNOD_PYTHON[@]}" tests/python/stress/driver.py "${STRESS_FIRST:-1}" "${STRESS_ROUNDS:-$rounds}"
