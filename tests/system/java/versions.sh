#!/usr/bin/env bash
# The Java library's own tests on Java 21 and 25, where they run on virtual threads.
# test: suite=nightly needs=java-runtimes
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh

for version in 21 25; do
	programs=$JAVA_BUILD/jdk$version/lib/jvm/bin
	[ -x "$programs/java" ] || skip_without "Java $version" "make java-runtimes installs it"
	PATH=$programs:$PATH bash tests/system/java/unit.sh
done
