# Which tests each target runs.  A test's name is a script, a pytest module, or a program below $(B).
# The lists come from each test's `test:` line and from tests/defaults.txt: see tests/README.md.

##@ Test

SYSTEM_PROGRAMS := $(patsubst tests/%.c,%,$(wildcard tests/system/*/*.c))
SYSTEM_SCRIPTS  := $(sort $(wildcard tests/system/*/*.sh tests/python/test_*.py))
SYSTEM_TESTS    := $(SYSTEM_PROGRAMS) $(SYSTEM_SCRIPTS)
IN_PROCESS      := tests/property/check.sh tests/replay/check.sh $(UNIT_TESTS:%=unit/%) scenario $(FUZZ_TARGETS:%=fuzz/%)

# What `needs=NAME` builds or installs.
TARGETS_FOR_abi                   = $(B)/abi/interface.so
TARGETS_FOR_consul-exporter       = $(BUILD)/programs/go/consul_exporter
TARGETS_FOR_crashing-server       = $(B)/synodd-crashing
TARGETS_FOR_curator               = deps-curator
TARGETS_FOR_firewall              = deps-all
TARGETS_FOR_forced-rules          = $(B)/replay/apply-forced $(B)/replay/scenarios
TARGETS_FOR_go-modules            = go-modules
TARGETS_FOR_java                  = java-client
TARGETS_FOR_jdk                   = deps-java
TARGETS_FOR_kotlin                = kotlin-compiler java-client
TARGETS_FOR_name-rules            = $(B)/name-rules deps-java
TARGETS_FOR_property              = $(B)/synod-property
TARGETS_FOR_python-servers        = $(BUILD)/python/installed
TARGETS_FOR_released-clients      = released-clients
TARGETS_FOR_releases              = releases
TARGETS_FOR_replay                = $(B)/replay/apply $(B)/replay/commands
TARGETS_FOR_simulator             = $(B)/synod-sim
TARGETS_FOR_spring                = spring-newest
TARGETS_FOR_spring-gateways       = spring-gateways
TARGETS_FOR_spring-recipes        = spring-recipes
TARGETS_FOR_spring-tour           = $(TOUR_OF_spring)
TARGETS_FOR_spring-versions       = spring-versions
TARGETS_FOR_typescript            = typescript-client
TARGETS_FOR_typescript-toolchains = typescript-toolchains
TARGETS_FOR_typescript-tour       = $(TOUR_OF_typescript)
TEST_NEEDS := $(sort $(patsubst TARGETS_FOR_%,%,$(filter TARGETS_FOR_%,$(.VARIABLES))))

# $(call tests_with,KEY=VALUE).  The sources are read once, and only if a target uses a list.
read_attributes = $(shell command awk -f tests/attributes.awk -v subjects='$(SUBJECTS)' -v needs='$(TEST_NEEDS)' $(TESTS_OF_release)) \
                  $(if $(filter 0,$(.SHELLSTATUS)),,$(error cannot list the tests; tests/README.md describes the `test:` line))
attributes     :=
tests_with      = $(if $(attributes),,$(eval attributes := $$(read_attributes)))$(patsubst $(1):%,%,$(filter $(1):%,$(attributes)))

SHORT_TESTS = $(call tests_with,suite=check)
HEAVY_TESTS = $(call tests_with,run=alone)
SLOW_TESTS  = $(call tests_with,run=early)
THREADED    = $(patsubst tests/%.c,%,$(shell grep -l pthread_create tests/unit/*/*.c))

tests_in          = $(filter-out $(call tests_with,omit=$(1)),$(TESTS_OF_release))
TESTS_OF_release  = synod-exhaustive $(IN_PROCESS) $(SYSTEM_TESTS) tests/sim/check.sh tests/property/released.sh tests/replay/rules.sh
TESTS_OF_asan     = $(call tests_in,asan)
TESTS_OF_tsan     = $(sort $(call tests_in,tsan) $(THREADED))
TESTS_OF_coverage = $(call tests_in,coverage)
ALL_TESTS         = $(TESTS_OF_$(FLAVOUR))

# $(call prerequisites,TESTS): only the packages and programs that they need.
prerequisites = deps-test $(addprefix $(B)/,$(filter-out tests/%,$(1))) \
                $(if $(filter $(SYSTEM_TESTS),$(1)),all) \
                $(if $(filter-out $(SHORT_TESTS),$(filter $(SYSTEM_SCRIPTS),$(1))),deps-all examples) \
                $(if $(filter tests/python/%,$(1)),$(BUILD)/python/installed) \
                $(foreach name,$(TEST_NEEDS),$(if $(filter $(call tests_with,needs=$(name)),$(1)),$(TARGETS_FOR_$(name))))

# A target sets SUITE.  ONLY replaces it with tests by name or pattern, and RUN=no only builds the tests.
CHOSEN   = $(filter $(or $(ONLY),$(SUITE)),$(ALL_TESTS))
SIM_SEEDS = $(if $(filter asan,$(FLAVOUR)),60,1000)
define run_suite
$(foreach pattern,$(filter-out $(ALL_TESTS),$(ONLY)),$(if $(filter $(pattern),$(ALL_TESTS)),,$(error no test matches ONLY=$(pattern))))
+$(Q)$(MAKE) -k $(if $(Q),-s) $(call prerequisites,$(CHOSEN))
+$(Q)[ "$(RUN)" = no ] || $(RUN_ENV) SIM_SEEDS=$(or $(N),$(SIM_SEEDS)) LEFT_OUT='$(LEFT_OUT)' HEAVY_TESTS='$(HEAVY_TESTS)' \
	tests/run.sh $(filter $(CHOSEN),$(SLOW_TESTS)) $(filter-out $(SLOW_TESTS),$(CHOSEN))
endef

.PHONY: check check-all system scenario
check check-all system scenario: deps-test
	$(run_suite)

check: ## run the short suite, or ONLY="unit/storage/% %/dns.sh"
check: SUITE = $(SHORT_TESTS)
ifeq ($(ONLY),)
check: SIM_SEEDS = 100
check: LEFT_OUT = $(words $(filter-out $(CHOSEN),$(SYSTEM_TESTS))) of $(words $(SYSTEM_TESTS)) system tests, most simulator seeds, \
                  the model check and the comparisons with earlier releases.  `make check-all` runs them, and .ci/run adds \
                  sanitizers, linters and installation
endif

check-all: ## run all unit, system and simulator tests
check-all: SUITE = %

system: ## run the tests of real processes
system: SUITE = $(SYSTEM_TESTS)

scenario: ## run the Paxos scenarios
scenario: SUITE = scenario

TESTS ?= $(UNIT_TESTS)
.PHONY: unit
unit: $(addprefix $(B)/unit/,$(TESTS)) ## run the unit tests with their output, or TESTS="paxos/ballot ..."
	+$(Q)for test in $(TESTS); do echo "== $$test"; $(RUN_ENV) $(B)/unit/$$test || exit 1; done

.PHONY: asan tsan
asan: ## run the tests under AddressSanitizer and UndefinedBehaviorSanitizer
	+$(Q)$(MAKE) FLAVOUR=asan check-all
tsan: ## run the tests under ThreadSanitizer
	+$(Q)$(MAKE) FLAVOUR=tsan check-all

##@ Test with other software

# Remove $(NEWEST) to get versions that were released since it was created.
NEWEST       := $(abspath $(BUILD))/newest
NEWEST_TESTS := unit/storage/% unit/network/% unit/shared/tls% unit/shared/transport% unit/shared/pack \
                unit/discovery/http_curl unit/discovery/check %/discovery/health_checks.sh \
                $(addprefix %/,backup/backup.sh tls/certificate_authorities.sh storage/damage.sh storage/damage_alone.sh \
                tls/encryption.sh http/http_tls.sh backup/restore.sh tls/revocation.sh storage/snapshots.sh)
$(NEWEST)/prefix/complete:
	$(Q)rm -rf $(NEWEST)
	$(call conda_install,libsqlite openssl nng msgpack-c libcurl)
	$(Q)touch $@
.PHONY: check-newest
check-newest: deps-all $(NEWEST)/prefix/complete ## run the storage, TLS and health check tests with the newest libraries from conda-forge
	@cd $(NEWEST)/prefix/conda-meta && echo "testing with" $$(ls libsqlite-* openssl-* nng-* msgpack-c-* libcurl-* | sed 's/-[^-]*$$//')
	+$(Q)$(MAKE) BUILD=$(BUILD)/newest PKG_CONFIG_PATH=$(NEWEST)/prefix/lib/pkgconfig ONLY="$(or $(ONLY),$(NEWEST_TESTS))" \
		CPPFLAGS="$(CPPFLAGS) -isystem$(NEWEST)/prefix/include" \
		LDFLAGS="$(LDFLAGS) -L$(NEWEST)/prefix/lib -Wl,--enable-new-dtags,-rpath,$(NEWEST)/prefix/lib" check

# Otherwise the first test that needs a release compiles it within its time limit.  The tests report a release that the
# history lacks.
.PHONY: releases
releases: deps-build
	$(Q)B=$(B) bash -c '. tests/support/released.sh; for version in $$(tested_releases "$${RELEASED_VERSIONS[@]}"); do released_build $$version || true; done'

# The Java and TypeScript libraries of the latest release, which need the network.
.PHONY: released-clients
released-clients: deps-build deps-java
	$(Q)B=$(B) bash -c '. tests/support/released.sh; ! released_build $$LATEST_RELEASE || released_make $$LATEST_RELEASE go-modules java-client typescript-client'
