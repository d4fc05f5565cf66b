#!/usr/bin/env bash
# The Spring Boot starter's own tests, with the newest Spring Boot.
# test: needs=spring
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh

ensemble_start a
spring_create_user
spring_run_tests "$SPRING_NEWEST"
