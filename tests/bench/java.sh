#!/usr/bin/env bash
# The Java client on Synod beside Curator on ZooKeeper: `make bench-java`.  clients/turns.sh has the method and the settings.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_WARMUP:=45}"
# shellcheck source=tests/bench/clients/turns.sh
. tests/bench/clients/turns.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh

class_path="$JAVA_BUILD/bench:$JAVA_BUILD/jars/*:$ZOOKEEPER_JARS"
javac -cp "$class_path" -d "$JAVA_BUILD/bench" tests/bench/clients/Load.java

start_systems zookeeper java -cp "$class_path" Load
echo "$(java --version | sed -n 1p), $(compgen -G "$ZOOKEEPER_JARS" | grep -oE '(curator-recipes|zookeeper)-[0-9.]*[0-9]' | xargs)"
compare writes curator
compare locks curator
compare reads curator
