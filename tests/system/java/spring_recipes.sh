#!/usr/bin/env bash
# The recipes of docs/using/spring.md for retries, gRPC and testing, with the oldest and the newest Spring Boot.
# test: suite=nightly needs=spring-recipes
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh

ensemble_start a
SYNODD=$(realpath "$SYNOD_BIN/synodd")
export SYNODD
for version in "${SPRING_VERSIONS[0]}" "$SPRING_NEWEST"; do
	project=$JAVA_BUILD/spring/$version/recipes
	[ -f "$project/pom.xml" ] || skip_without "the recipes' dependencies" "make spring-recipes downloads them"
	mkdir "$ENSEMBLE_DIR/$version"
	python3 -B tests/system/java/spring_recipes.py "$ENSEMBLE_SYNOD" "$ENSEMBLE_DIR/$version" "$project/jars/*" "${JAVA[@]}"
done
