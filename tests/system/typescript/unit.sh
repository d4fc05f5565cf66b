#!/usr/bin/env bash
# Runs the tests in client/typescript/test against this build's members.  TYPESCRIPT_TESTS=wire selects a file.
# test: run=early
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh
need_tool openssl

# For secured.test.ts.
MEMBER_EXTRA=([a]='--site a --tls-passwords on' [b]='--site b')
ensemble_start a b
setup_synod -q -e "$ENDPOINTS" user add bob --file <(echo "correct horse")
setup_synod -q -e "$ENDPOINTS" access grant bob all /bob
ensemble_agrees 60
export SECURED_DIR=$ENSEMBLE_DIR SECURED_PKI=$ENSEMBLE_PKI SECURED_ENDPOINTS=$ENDPOINTS SYNODD=$SYNOD_BIN/synodd SYNOD_BIN

# The last lines have the form that tests/run.sh reads.
set -o pipefail
# shellcheck disable=SC2086 # the variable is a pattern
TMPDIR=$ENSEMBLE_DIR node --test --test-concurrency=1 --test-timeout=180000 --test-reporter=spec \
	"$TYPESCRIPT_PACKAGE"/dist-test/${TYPESCRIPT_TESTS:-*}.test.js |
	sed -E 's/^[^ ]+ pass ([0-9]+)$/[  PASSED  ] \1 test(s)./; s/^[^ ]+ fail ([1-9][0-9]*)$/[  FAILED  ] \1 test(s)./'
