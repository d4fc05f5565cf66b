# Support for scripts that test the Spring Boot starter: sourced after ensemble.sh.
# SPRING_VERSION selects one version of Spring Boot.
# shellcheck shell=bash disable=SC2034 # the scripts read SPRING_NEWEST

# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh

mapfile -t SPRING_VERSIONS < <(sed -n 's/^| \([0-9][0-9.]*\) |.*/\1/p' docs/using/spring.md)
[ -z "${SPRING_VERSION:-}" ] || SPRING_VERSIONS=("$SPRING_VERSION")
SPRING_NEWEST=${SPRING_VERSIONS[-1]}

# spring_use VERSION: sets SPRING_CLASSES to the class path of an application with that Spring Boot, and of the tests.
spring_use() {
	SPRING_PROJECT=$JAVA_BUILD/spring/$1
	[ -f "$SPRING_PROJECT/tests.jar" ] || skip_without "Spring Boot $1" "make spring-versions builds it"
	SPRING_CLASSES="$SPRING_PROJECT/jars/*:$SPRING_PROJECT/tests.jar"
}

# spring_jars_without REGEX: prints the class path of that application's other dependencies.
spring_jars_without() {
	printf '%s\n' "$SPRING_PROJECT"/jars/*.jar | grep -vE "/[^/]*($1)[^/]*$" | paste -sd :
}

# spring_await_start NAME: for a process of member_spawn.  That takes minutes on a busy machine, so only the test's limit applies.
spring_await_start() {
	until grep -qs " ${MEMBER_PID[$1]} .*: Started .* seconds" "$ENSEMBLE_DIR/$1.log"; do
		member_runs "$1" || fail "$1 has exited"
		sleep 1
	done
}

spring_create_user() {
	ensemble_user shop read,write,create /shedlock/shop
	setup_synod -q role preset service shop --resolve stock
	setup_synod -q create -p /shedlock/shop ''
	setup_synod -q create -p /services/shop ''
	setup_synod -q access grant service:shop read,watch /config/shop
	tests/support/shared_catalog.sh "$ENSEMBLE_SYNOD"
}

# spring_run_tests VERSION: SPRING_TESTS=REGEX selects classes.
spring_run_tests() {
	spring_use "$1"
	PKI=$ENSEMBLE_PKI SYNODD=$SYNOD_BIN/synodd "${JAVA[@]}" -Djava.io.tmpdir="$ENSEMBLE_DIR" \
		-cp "$JAVA_BUILD/runner/*:$SPRING_CLASSES:$(echo "$JAVA_BUILD"/jars/synod-junit-*.jar)" \
		org.junit.platform.console.ConsoleLauncher execute --disable-banner --disable-ansi-colors --fail-if-no-tests \
		--select-package synod.spring --include-classname ".*(${SPRING_TESTS:-Test}).*"
}
