#!/usr/bin/env bash
# Go, C and Python clients share a lock, an election and a service on a secured ensemble, while members and the Go client
# are killed, frozen and cut off.  MIXED_FAULTS="NAME ..." selects faults of mixed/driver.py.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/addresses.sh
. tests/support/addresses.sh

go_build "$ENSEMBLE_DIR/go-worker" tests/system/go/mixed/worker.go
"${CC:-cc}" -Wall -Werror -pthread "${SANITIZER_FLAGS[@]}" -I. tests/system/go/mixed/worker.c "$SYNOD_BIN/libsynod.so.1" \
	"-Wl,-rpath,$SYNOD_BIN" -o "$ENSEMBLE_DIR/c-worker"

# The driver starts each process on a host of its own.
place a=10.77.0.11 b=10.77.0.12 c=10.77.0.13
ensemble_certificates a b c
ensemble_user worker
for name in a b c; do
	member_command "$name"
	printf '%s\n' "${MEMBER_COMMAND[@]}" >"$ENSEMBLE_DIR/$name.command"
done
PYTHONPATH=$PYTHONPATH:$PWD/client/python SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 \
	python3 -B tests/system/go/mixed/driver.py "$ENSEMBLE_DIR" "$ENSEMBLE_SYNOD" "${SYNOD_PYTHON[@]}"
