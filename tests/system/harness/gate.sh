#!/usr/bin/env bash
# .ci/run with made-up sections: what it selects, what runs together, and what fails it.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp --parents .ci/run "$work"
cd "$work"
unset MAKEFLAGS MAKELEVEL
echo 'clean: ; rm -rf build order' >Makefile
ln -s /bin/true .ci/tools.sh
cat >.ci/sections.sh <<'END'
gate    one      first    100
gate    two      waits    100
gate    three    computes 0
gate    four     alone    100
nightly more-one alone    100
weekly  rare     alone    100

step() { echo "$1" >>order && [ "$1" != "${BROKEN:-}" ] && echo '1 passed, 0 failed'; }
run_one() { step one; }
run_more-one() { step more-one; }
run_rare() { step rare; }
run_two() { step two; }
run_three() {
	until [ -e build/ci/two.result ]; do sleep 0.05; done
	[ -z "${COSTLY:-}" ] || (ulimit -t 2 && while :; do :; done)
	step three
}
build_four() { [ "${BROKEN:-}" != build ]; }
run_four() { step four; }
END

# runs STATUS STEPS ARGUMENT...
runs() {
	local status=0
	: >order
	.ci/run "${@:3}" >out 2>&1 || status=$?
	[ "$status: $(xargs <order)" = "$1: $2" ] || fail "status $status after $(xargs <order): $(cat out)"
}

# The section "three" ends after "two", and "four" must wait for it.  Its cost is only a warning.
COSTLY=yes runs 0 'one two three four'
[ "$(awk '/warning: over budget/ { print $1 }' out)" = three ]
[ "$(tail -n 1 out)" = '4 passed, 0 failed' ]

runs 0 'one two three four more-one' --release
runs 0 one one
runs 0 rare rare
runs 0 more-one more-one
runs 0 'one more-one four' --release one four
runs 2 '' one five
[ "$(.ci/run --release --list | xargs)" = 'one two three four more-one' ]

for name in one two three four; do
	BROKEN=$name runs 1 'one two three four'
	grep -x "==== FAILED: $name" out
	[ "$(tail -n 1 out)" = '3 passed, 1 failed' ]
done
BROKEN=build runs 1 'one two three'
