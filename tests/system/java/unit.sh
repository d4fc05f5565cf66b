#!/usr/bin/env bash
# The Java library's own tests.  JAVA_TESTS=REGEX selects classes.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh

MEMBER_EXTRA[b]="--site east"
ensemble_start a b
export KEYS=$ENSEMBLE_DIR/keys FIRST_MEMBER=${MEMBER_CLIENTS[a]} EAST_MEMBER=${MEMBER_CLIENTS[b]} SYNODD=$SYNOD_BIN/synodd

# issue NAME ARGUMENT...: makes a certificate of the administrator for a new key.
issue() {
	openssl req -x509 -nodes -subj /CN=admin -keyout "$KEYS/$1.key" -out "$KEYS/$1.crt" -newkey "${@:2}" \
		-CA "$ENSEMBLE_PKI/authority/clients.crt" -CAkey "$ENSEMBLE_PKI/authority/clients.key" \
		-addext basicConstraints=CA:FALSE 2>"$KEYS/log" || fail "$(<"$KEYS/log")"
}
mkdir "$KEYS"
cp "$ENSEMBLE_PKI/authority/members.crt" "$KEYS"
for type in rsa rsa-pss ed25519; do issue "$type" "$type"; done
for bits in 256 384 521; do issue "p$bits" ec -pkeyopt "ec_paramgen_curve:P-$bits"; done
for name in rsa p256 p521; do openssl pkey -in "$KEYS/$name.key" -traditional -out "$KEYS/$name-traditional.key"; done
openssl pkey -in "$KEYS/p256.key" -aes256 -passout pass:secret -out "$KEYS/encrypted.key"
openssl req -x509 -nodes -subj /CN=admin -keyout "$KEYS/stranger.key" -out "$KEYS/stranger.crt" -newkey ed25519 2>/dev/null
echo "127.0.0.1 localhost other.test" >"$ENSEMBLE_DIR/hosts"

path="$JAVA_BUILD/runner/*:$JAVA_BUILD/jars/*:$JAVA_BUILD/synod-client/test-classes:$JAVA_BUILD/synod-junit/test-classes"

# junit TAGS CLASSES JVM_OPTION: the counts get the form that tests/run.sh reads.
junit() {
	"${JAVA[@]}" -Djava.io.tmpdir="$ENSEMBLE_DIR" -Djdk.net.hosts.file="$ENSEMBLE_DIR/hosts" "$3" -cp "$path" \
		org.junit.platform.console.ConsoleLauncher execute --disable-banner --disable-ansi-colors --fail-if-no-tests \
		--select-package synod --include-tag "$1" --include-classname ".*($2).*" |
		sed -E 's/^\[ *([0-9]+) tests successful.*/[  PASSED  ] \1 test(s)./; s/^\[ *([1-9][0-9]*) tests failed.*/[  FAILED  ] \1 test(s)./
			s/^\[ *([1-9][0-9]*) tests (skipped|aborted).*/[  SKIPPED ] \1 test(s)./'
}
set -o pipefail
junit '!host' "${JAVA_TESTS:-Test}" -Djdk.virtualThreadScheduler.parallelism=2
[ -n "${JAVA_TESTS:-}" ] || junit host HttpTest -Djdk.httpclient.allowRestrictedHeaders=host
