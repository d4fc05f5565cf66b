#!/usr/bin/env bash
# Checks client/go/synodgrpc with go vet and go test, with real gRPC clients and servers.  module.sh runs gofmt on it.
# test: suite=nightly needs=go-modules
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh

need_grpc
cd client/go/synodgrpc
go vet
# Without the race detector, outside.sh can use the same compiled packages.
SYNODD=$SYNOD_BIN/synodd go test -vet=off -count 1 -v
