#!/usr/bin/env bash
# How long writes pause, and how many locks are lost, when a member of Synod, ZooKeeper 3.9 or etcd fails: `make bench-recovery`.
# Reports each fault on standard error, and prints the tables of docs/internals/benchmarks.md, which has the method.
#
#   BENCH_FAULTS   any of stopped, killed, frozen, cut, loss, congested, disk and follower-disk (all)
#   BENCH_RUNS     faults of each kind; each takes about 30 s (10)
#   BENCH_PERCENT  of the duration of a fault, which limits the pauses (100)
#   BENCH_PEERS    any of zookeeper and etcd (both)
#   BASELINE       also measure the programs in this directory, such as ../other/build/release, with the libsynod and the
#                  Go module of its checkout
#   TMPDIR         where the members write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh
PATH=$PATH:/usr/sbin
need_tool nft nftables
need_tool ip iproute2
need_tool strace strace
need_namespaces --net --pid --fork --kill-child --mount-proc

ensemble_prepare
export ENSEMBLE_DIR CLASSPATH="$ENSEMBLE_DIR:$ZOOKEEPER_JARS:$SYNOD_BIN/../java/jars/*"
javac -d "$ENSEMBLE_DIR" tests/bench/recovery/*.java
cp tests/bench/recovery/holder.mjs "$ENSEMBLE_DIR"
mkdir -p "$(dirname "$ENSEMBLE_DIR/node_modules/$NPM_NAME")"
ln -s "$TYPESCRIPT_PACKAGE" "$ENSEMBLE_DIR/node_modules/$NPM_NAME"
python3 -B -u tests/bench/recovery/main.py
