#!/usr/bin/env bash
# The Go client on Synod beside etcd's Go client on etcd: `make bench-go`.  clients/turns.sh has the method and more settings.
#
#   BENCH_PROFILE  a directory for CPU profiles of the clients
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_WARMUP:=1}"
# shellcheck source=tests/bench/clients/turns.sh
. tests/bench/clients/turns.sh

start_systems etcd "$SYNOD_BIN/../bench/clients"
etcd --version | xargs
compare writes etcd
compare locks etcd
