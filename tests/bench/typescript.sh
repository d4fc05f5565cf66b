#!/usr/bin/env bash
# The TypeScript client on Synod beside etcd3 on etcd, and beside node-zookeeper-client: `make bench-typescript`.
# clients/turns.sh has the method and the settings.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_WARMUP:=5}"
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/bench/clients/turns.sh
. tests/bench/clients/turns.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh

project=$TYPESCRIPT_BUILD/bench
mkdir -p "$project"
cp tests/bench/clients/{load.mjs,package.json,package-lock.json} "$project"
npm ci --prefix "$project" --cache "$TYPESCRIPT_BUILD/cache" --prefer-offline --ignore-scripts --no-audit --no-fund >/dev/null
mkdir -p "$(dirname "$project/node_modules/$NPM_NAME")"
ln -s "$TYPESCRIPT_PACKAGE" "$project/node_modules/$NPM_NAME"

start_systems etcd node "$project/load.mjs"
echo "Node $(node --version), $(etcd --version | sed -n 1p)"
compare writes etcd3
compare locks etcd3 etcd3-election
compare reads etcd3 zookeeper@synod
compare starts etcd3 zookeeper@synod
