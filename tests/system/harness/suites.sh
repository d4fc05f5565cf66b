#!/usr/bin/env bash
# The lists of tests/gate.mk and tests/subjects.mk lose no test, and the gate has those that it must have.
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
none 'these patterns of subjects match no test' \
	'$(foreach name,$(SUBJECTS),$(foreach pattern,$(TESTS_ABOUT_$(name)),$(if $(filter $(pattern),$(TESTS_OF_release)),,$(pattern))))'
none 'the gate has no system test in these folders' '$(filter-out $(dir $(GATE)),$(sort $(dir $(SYSTEM_SCRIPTS))))'
none 'the gate must have these tests' '$(filter-out $(GATE),$(IN_PROCESS) tests/sim/check.sh $(call system_tests,\
	released_data.sh lifecycle_upgrade_$(subst .,_,$(basename $(LATEST_RELEASE))).sh go/module.sh java/unit.sh typescript/unit.sh))'

# With `echo` in place of make, check-subject prints its steps.
steps=$(make -s BUILD=/nonexistent MAKE=echo check-subject SUBJECT=consul)
for step in 'FLAVOUR=release .*/consul_machines.sh' 'FLAVOUR=asan .*/consul_kv_upgrade.sh' 'FLAVOUR=tsan .*unit/gateway/' check-consul-clients; do
	grep -q "$step" <<<"$steps" || fail "the subject lacks the step $step"
done
! make -s BUILD=/nonexistent MAKE=false check-subject SUBJECT=consul || fail "a failed step was ignored"
make -s BUILD=/nonexistent check-subject SUBJECT=consol 2>&1 | grep 'must be one of: .* consul '
