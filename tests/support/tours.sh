# Support for scripts that run the tours in examples/: sourced after skip.sh and failure.sh.
# shellcheck shell=bash

# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh
export JDK_JAVA_OPTIONS=${JAVA[*]:1}

# check_tours SYNOD [COMMAND...]: runs each tour but Spring's, under COMMAND.  SYNOD is a command line for the same, new ensemble.
check_tours() {
	local synod=$1 runs=0 tour name found output expected
	shift
	for tour in c:C cpp:C++ python:Python go:Go java:Java typescript:TypeScript; do
		name=${tour#*:} tour=${tour%:*}
		[ "$tour" != python ] || ! is_sanitized || continue # the plain interpreter cannot load that library
		runs=$((runs + 1))
		found="hello from $name"
		[[ $tour != @(c|cpp|python) ]] || found=127.0.0.1:8080
		expected="registered 127.0.0.1-+([0-9])
looked up tour-$tour: $found
elected with token +([0-9])
counted run $runs under the lock"
		[[ $tour == @(c|cpp|python) ]] || expected+=$'\n'"cached /example/tour/runs = $runs"
		output=$("$@" examples/run.sh "$tour") || fail "the $name tour has failed: $output"
		# shellcheck disable=SC2053 # a pattern is meant
		[[ $output == $expected ]] || fail "the $name tour printed: $output"
		[ "$("$synod" get /example/tour/last)" = "$name" ]
		[ -z "$("$synod" ls "/services/tour-$tour")" ]
	done
}
