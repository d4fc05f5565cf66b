# Divides the tests of `make check-all` between the gate and the nightly run, `.ci/run --release`.  In each flavour,
# check-nightly runs whatever the gate omits, so no `test:` line can drop a test.

##@ Test

# The gate builds only the latest release.  It omits the scripts that name another, and runs a part of those that choose.
LATEST_RELEASE  = $(shell command sed -n 's/^declare_release \([0-9.]*\) .*/\1/p' tests/support/released.sh | tail -n 1)
OF_OLD_RELEASES = $(shell grep -lP '(released_build|use_release) (?!$(LATEST_RELEASE))\d' $(SYSTEM_SCRIPTS))
OF_ANY_RELEASE  = $(shell grep -l tested_releases $(SYSTEM_SCRIPTS) tests/property/*.sh)

GATE_OF_release = $(filter-out $(OF_OLD_RELEASES),$(call tests_with,suite=gate))
GATE_OF_asan    = $(filter $(call tests_with,suite=gate-asan),$(TESTS_OF_asan))
GATE_OF_tsan    = $(filter $(call tests_with,suite=gate-tsan),$(TESTS_OF_tsan))

DONE_IN_release = $(SHORT_TESTS) $(filter-out $(OF_ANY_RELEASE),$(GATE_OF_release))
DONE_IN_asan    = $(GATE_OF_asan)
DONE_IN_tsan    = $(GATE_OF_tsan)

.PHONY: check-gate check-nightly
check-gate check-nightly: deps-test
	$(run_suite)

check-gate: ## run the tests that the gate runs in this FLAVOUR, beyond `make check`
check-gate: SUITE = $(GATE_OF_$(FLAVOUR))
check-gate: export OLD_RELEASES = no

check-nightly: ## run the tests that the gate omits in this FLAVOUR
check-nightly: SUITE = $(filter-out $(DONE_IN_$(FLAVOUR)),$(ALL_TESTS))
