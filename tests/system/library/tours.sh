#!/usr/bin/env bash
# The tours in examples/ do what they print, with TLS and access control.  harness/demo_tours.sh adds Spring's, and the demo.
# test: needs=go-modules,java,typescript-tour
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/tours.sh
. tests/support/tours.sh

ensemble_start a
SYNOD_ENDPOINTS=$ENDPOINTS check_tours "$SYNOD_BIN/synod"
(cd examples/go && [ -z "$(gofmt -l .)" ]) || fail "examples/go is not formatted"
