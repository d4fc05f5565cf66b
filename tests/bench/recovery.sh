#!/usr/bin/env bash
# How long writes pause, and how many locks are lost, when the leader of Synod, ZooKeeper 3.9 or etcd fails: `make bench-recovery`.
# Reports each fault on standard error, and prints the tables of docs/internals/benchmarks.md, which has the method.
#
#   BENCH_FAULTS  any of stopped, killed, frozen, cut, loss, congested and disk (all)
#   BENCH_RUNS    faults of each kind; each takes about 25 s (10)
#   TMPDIR        where the members write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin
need_tool nft nftables
need_tool ip iproute2
need_tool strace strace
need_namespaces --net --pid --fork --kill-child --mount-proc

ensemble_prepare
export ENSEMBLE_DIR SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$PYTHONPATH:$PWD/client/python
javac -cp "$ZOOKEEPER_JARS" -d "$ENSEMBLE_DIR" tests/bench/recovery/Holder.java
python3 -B -u tests/bench/recovery/main.py
