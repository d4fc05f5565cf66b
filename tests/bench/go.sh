#!/usr/bin/env bash
# The Go client on Synod beside etcd's Go client on etcd: `make bench-go`.  clients/turns.sh has the method and more settings.
#
#   BENCH_PROFILE  a directory for CPU profiles of the clients
#   ETCD_GOPATH    the sources of etcd's client (/usr/share/gocode)
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_WARMUP:=1}" "${ETCD_GOPATH:=/usr/share/gocode}"
# shellcheck source=tests/bench/clients/turns.sh
. tests/bench/clients/turns.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh

# Debian ships etcd's client for GOPATH mode.
load=$GOPATH/bench
mkdir -p "$GOPATH/src/${GO_MODULE%/*}"
ln -sfn "$PWD/client/go" "$GOPATH/src/$GO_MODULE"
GO111MODULE=off GOFLAGS='' GOPATH=$GOPATH:$ETCD_GOPATH go build -o "$load" tests/bench/clients/load.go

start_systems etcd "$load"
echo "$(go version), $(etcd --version | sed -n 1p)"
compare writes etcd
compare locks etcd
