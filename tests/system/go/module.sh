#!/usr/bin/env bash
# Checks client/go with gofmt, go vet and go test -race, against this build's members.  GO_TESTS=REGEX selects tests.
# test: run=early needs=go-modules
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh

check_sources() {
	local found
	found=$(gofmt -l . ../../tests/system/go ../../tests/bench ../../tests/applications ../../tests/conformance)
	[ -z "$found" ] || fail "run gofmt -w on: $found"
	go vet ./...
	go vet ../../tests/conformance/adapters/go/*.go
	found=$(go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}' ./... | sort -u | xargs)
	[ "$found" = 'github.com/tidwall/btree github.com/zeebo/xxh3 golang.org/x/sys' ] || fail "docs/using/go.md names other dependencies than $found"
	[ -z "$(CGO_ENABLED=1 go list -f '{{join .CgoFiles ""}}' ./...)" ] || fail "the module must not use cgo"
	# The files for other systems, with this system's standard library.  `make check-go-platforms` cross-compiles.
	GOOS=windows go list -f '{{join .GoFiles " "}}' . | xargs go vet
}

# Prints the output of go test -v without the tests that passed, and the counts in the form that tests/run.sh reads.
summarize() {
	awk '
		/^=== |^ +--- PASS/ { next }
		/^--- PASS/ { passed++; next }
		/^--- FAIL/ { failed++ }
		/^--- SKIP/ { print "skipped part: " $3 ":" previous; next }
		{ print; previous = $0 }
		END {
			print "[  PASSED  ] " passed + 0 " test(s)."
			if (failed) print "[  FAILED  ] " failed " test(s)."
		}'
}

# For client/go/secure_test.go.
start_secured() {
	MEMBER_EXTRA=([a]='--site a --tls-passwords on' [b]='--site b --tls-passwords on' [c]='--site c')
	ensemble_start a b c
	ensemble_user ann lock /locks
	setup_synod -q user add bob --file <(echo "correct horse")
	setup_synod -q access grant bob all /bob
	ensemble_agrees 60
	export SECURED_DIR=$ENSEMBLE_DIR SECURED_ENDPOINTS=$ENDPOINTS SYNODD=$SYNOD_BIN/synodd
}

cd client/go
check_sources
CC=cc CGO_ENABLED=1 go test -race -vet=off ./internal/wire
CC=cc CGO_ENABLED=1 go test -race -vet=off -c -o "$SYNOD_BIN/go.test" # the race detector itself needs cgo
start_secured
suspended=()
! have_namespaces "the clock's test of suspended time" --time --boottime 86400 --fork ||
	suspended=(unshare --time --boottime 86400 --fork)
set -o pipefail
TMPDIR=$ENSEMBLE_DIR "${suspended[@]}" "$SYNOD_BIN/go.test" -test.v -test.parallel 6 -test.timeout 400s -test.run "${GO_TESTS:-}" 2>&1 |
	summarize
# This build has no coverage guidance, so it only mutates the protocol's vectors.  `make fuzz-go` searches further.
"$SYNOD_BIN/go.test" -test.run '^$' -test.fuzz FuzzDecoder -test.fuzztime 3000x -test.parallel 1 -test.fuzzcachedir "$ENSEMBLE_DIR/fuzz"
