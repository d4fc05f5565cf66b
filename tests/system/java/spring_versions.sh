#!/usr/bin/env bash
# The starter's own tests with the older versions of Spring Boot.
# test: suite=nightly needs=spring-versions
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh

ensemble_start a
spring_create_user
for version in "${SPRING_VERSIONS[@]}"; do
	[ "$version" = "$SPRING_NEWEST" ] || spring_run_tests "$version"
done
