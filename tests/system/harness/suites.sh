#!/usr/bin/env bash
# The `test:` lines take effect and lose no test, a misspelt one is an error, and the gate has the tests that it must have.
# shellcheck disable=SC2016 # make expands these
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
unset MAKEFLAGS MAKELEVEL FLAVOUR FLAVOURS

# none MESSAGE EXPRESSION: fails unless make expands it to nothing.
none() {
	local found
	found=$(make -s BUILD=/nonexistent --eval 'GATE = $(SHORT_TESTS) $(GATE_OF_release) $(GATE_OF_asan)' --eval "show: ; @echo $2" show)
	[ -z "$found" ] || fail "$1: $found"
}

none 'these tests have no subject' \
	'$(filter-out $(foreach name,$(SUBJECTS),$(call tests_about,$(name),release)),$(TESTS_OF_release))'
none 'no test has these needs' '$(foreach name,$(TEST_NEEDS),$(if $(call tests_with,needs=$(name)),,$(name)))'
none 'these rows of tests/defaults.txt match no test' \
	'$(foreach row,$(shell grep -o "^[a-z][^ ]*" tests/defaults.txt),$(if $(filter $(row)%,$(TESTS_OF_release)),,$(row)))'
none 'the gate has no system test in these folders' '$(filter-out $(dir $(GATE)),$(sort $(dir $(SYSTEM_SCRIPTS))))'
none 'the gate must have these tests' '$(filter-out $(GATE),$(IN_PROCESS) tests/sim/check.sh $(addprefix tests/system/,\
	upgrade/released_data.sh upgrade/released_ensembles.sh lifecycle/lifecycle_upgrade.sh \
	upgrade/rollback.sh discovery/host_drain_lookups.sh conformance/basics.sh go/module.sh java/unit.sh typescript/unit.sh))'

# A misspelt group would hide its targets.
none '`make help` lacks these targets' \
	'$(filter-out $(shell make help | cut -d " " -f 3),$(shell grep -ohP "^[a-z0-9-]+(?=:.* \x23\x23 )" $(MAKEFILE_LIST)))'

# With `echo` in place of make, check-subject prints its steps.
steps=$(make -s BUILD=/nonexistent MAKE=echo check-subject SUBJECT=consul)
for step in 'FLAVOUR=release .*/consul_machines.sh' 'FLAVOUR=asan .*/consul_kv_upgrade.sh' 'FLAVOUR=tsan .*unit/gateway/' check-consul-clients; do
	grep -q "$step" <<<"$steps" || fail "the subject lacks the step $step"
done
! make -s BUILD=/nonexistent MAKE=false check-subject SUBJECT=consul || fail "a failed step was ignored"
make -s BUILD=/nonexistent check-subject SUBJECT=consol 2>&1 | grep 'must be one of: .* consul '

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cp --parents tests/{{suites,gate,subjects}.mk,attributes.awk,defaults.txt,support/released.sh,property/check.sh} "$work"
cd "$work"
mkdir -p tests/system/{java,tls}
subjects=$(ls "$OLDPWD/tests/system")
cat >Makefile <<'END'
include tests/suites.mk tests/gate.mk tests/subjects.mk
LISTS = SHORT_TESTS GATE_OF_release GATE_OF_asan HEAVY_TESTS TESTS_OF_coverage
show: ; @echo $(foreach list,$(LISTS),$(if $(filter $(SYSTEM_TESTS),$($(list))),$(list))) \
	$(foreach name,$(SUBJECTS),$(if $(filter $(SYSTEM_TESTS),$(call tests_about,$(name),release)),$(name))) \
	$(filter %-client %-modules,$(call prerequisites,$(SYSTEM_TESTS)))
END

# derived FILE LINE...: prints the lists, subjects and needs of the only system test, which consists of these lines.
derived() {
	rm -f tests/system/*/*
	printf '%s\n' "${@:2}" >"tests/system/$1"
	make -s SUBJECTS="${subjects//$'\n'/ }" show 2>&1 </dev/null
}

[ "$(derived tls/NAME.sh true)" = 'GATE_OF_release TESTS_OF_coverage tls' ]
[ "$(derived tls/NAME.c '/* test: suite=check,gate-asan omit=coverage */')" = 'SHORT_TESTS GATE_OF_asan tls' ]
[ "$(derived java/NAME.sh '# test: suite=nightly subject=cli,tls needs=go-modules run=alone')" = \
	'HEAVY_TESTS TESTS_OF_coverage cli java tls go-modules java-client' ]
for line in '# test: '{suite=nighty,suit=nightly,suite=,nightly,subject=consol,needs=jav,'suite=gate,nightly','suite=gate suite=check'} \
	{'# tset: ','#test: ','# test ','# '}suite=nightly '# suite: nightly' $'# test: run=early\n# test: suite=check'; do
	! output=$(derived tls/NAME.sh "$line") || fail "this line was accepted: $line"
	grep '^tests/system/tls/NAME.sh:[12]: ' <<<"$output"
done
