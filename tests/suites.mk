# Which tests each target runs.  A test's name is a script, or a program below $(B).

SYSTEM_PROGRAMS := $(patsubst tests/%.c,%,$(wildcard tests/system/*/*.c))
SYSTEM_SCRIPTS  := $(wildcard tests/system/*/*.sh)
SYSTEM_TESTS    := $(SYSTEM_PROGRAMS) $(SYSTEM_SCRIPTS)
IN_PROCESS      := tests/property/check.sh $(UNIT_TESTS:%=unit/%) scenario $(FUZZ_TARGETS:%=fuzz/%)

# $(call system_tests,NAMES): their paths.  A name that matches nothing is an error, so that the lists cannot go stale.
system_tests = $(foreach name,$(1),$(or $(filter %/$(name),$(SYSTEM_TESTS)),$(error tests/suites.mk: no system test $(name))))

# `make check`: one secured system test for each interface, failover and restore.
SHORT_TESTS = $(IN_PROCESS) tests/sim/check.sh $(call system_tests,cli_files.sh instances.sh python.sh idempotency.sh \
              gateway_requests.sh consul_kv.sh dns_names.sh zookeeper_access.sh fast_failover.sh restore.sh failure_report.sh \
              record_formats.sh dependencies.sh callbacks refusals)

LIFECYCLE_TESTS = $(filter tests/system/lifecycle/%,$(SYSTEM_SCRIPTS))

# Each of these keeps the processors busy and has deadlines, so it runs alone.
HEAVY_TESTS = $(call system_tests,partial_faults.sh histories.sh storm crowd transfers_full_link.sh memory_filters.sh)

# These start first, so that no processor is idle at the end.
SLOW_TESTS = synod-exhaustive unit/shared/transport unit/paxos/ensemble $(LIFECYCLE_TESTS) $(call system_tests,manual.sh \
             daemon/memory.sh name_server.sh fleet.sh discovery/partition.sh consul_proxy.sh go/module.sh discovery_upgrade.sh \
             write_buffer.sh python_servers.sh python_stress.sh cli_words.sh console.sh snapshots.sh trimming.sh http.sh damage.sh backup.sh \
             rejoin.sh consul_differential.sh zookeeper_differential.sh upgrade.sh)

# ThreadSanitizer needs threads, and few tests of these layers start any.  Neither do the slow tests listed after them.
THREADLESS := $(patsubst %,unit/%/%,paxos namespace storage config watch auth worker executor member) \
              $(addprefix unit/,gateway/catalog_index zookeeper/filter client/cache) \
              $(addprefix unit/discovery/,rules zones ring resolver_model resolver_work)
THREADED    = $(patsubst tests/%.c,%,$(shell grep -l pthread_create tests/unit/*/*.c))

TESTS_OF_release  = $(TESTS_OF_asan) synod-exhaustive tests/property/released.sh
TESTS_OF_asan     = $(IN_PROCESS) $(SYSTEM_TESTS) tests/sim/check.sh
TESTS_OF_tsan     = $(sort $(filter-out $(THREADLESS),$(UNIT_TESTS:%=unit/%)) $(THREADED)) $(SYSTEM_PROGRAMS)
TESTS_OF_coverage = $(IN_PROCESS) $(filter-out $(call system_tests,abi.sh released_state.sh symbols.sh valgrind.sh),$(SYSTEM_TESTS))
ALL_TESTS        := $(TESTS_OF_$(FLAVOUR))

# $(call prerequisites,TESTS): only the packages and programs that they need.
prerequisites = deps-test $(addprefix $(B)/,$(filter-out %.sh,$(1))) \
                $(if $(filter $(SYSTEM_TESTS),$(1)),all) \
                $(if $(filter-out $(SHORT_TESTS),$(filter $(SYSTEM_SCRIPTS),$(1))),deps-all examples) \
                $(if $(filter %/go/grpc.sh %/go/outside.sh,$(1)),go-modules) \
                $(if $(filter %/typescript/toolchains.sh,$(1)),typescript-toolchains) \
                $(foreach name,java typescript,$(if $(filter tests/system/$(name)/% tests/system/conformance/%,$(1)),$(name)-client)) \
                $(if $(filter %/python_servers.sh,$(1)),$(BUILD)/python-servers/installed) \
                $(if $(filter %/java/versions.sh,$(1)),java-runtimes) \
                $(if $(filter %/spring.sh %/spring_restarts.sh,$(1)),spring-newest) \
                $(if $(filter %/spring_page.sh %/spring_versions.sh,$(1)),spring-versions) \
                $(if $(filter %/spring_gateway.sh,$(1)),spring-gateways) \
                $(if $(filter %tours.sh,$(1)),java-client $(TOUR_OF_typescript)) \
                $(if $(filter %/demo_tours.sh,$(1)),$(TOUR_OF_spring)) \
                $(if $(filter $(LIFECYCLE_TESTS),$(1)),releases) \
                $(if $(filter %/upgrade_under_load.sh,$(1)),released-clients) \
                $(if $(filter %/abi.sh,$(1)),$(B)/abi/interface.so) \
                $(if $(findstring crash_loop,$(filter %.sh,$(1)))$(filter %/divergence.sh,$(1)),$(B)/synodd-crashing) \
                $(if $(filter tests/property/%,$(1)),$(B)/synod-property) \
                $(if $(filter tests/sim/%,$(1)),$(B)/synod-sim)

# A target sets SUITE.  ONLY replaces it with tests by name or pattern, and RUN=no only builds the tests.
CHOSEN   = $(filter $(or $(ONLY),$(SUITE)),$(ALL_TESTS))
SIM_SEEDS = $(if $(filter asan,$(FLAVOUR)),60,1000)
define run_suite
$(foreach pattern,$(ONLY),$(if $(filter $(pattern),$(ALL_TESTS)),,$(error no test matches ONLY=$(pattern))))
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
		LDFLAGS="$(LDFLAGS) -L$(NEWEST)/prefix/lib -Wl,-rpath,$(NEWEST)/prefix/lib" check

# Otherwise the first test that needs a release compiles it within its time limit.  The tests report a release that the
# history lacks.
.PHONY: releases
releases: deps-build
	$(Q)B=$(B) bash -c '. tests/support/released.sh; for version in $$(tested_releases "$${RELEASED_VERSIONS[@]}"); do released_build $$version || true; done'

# The Java and TypeScript libraries of the latest release, which need the network.
.PHONY: released-clients
released-clients: releases deps-java
	$(Q)B=$(B) bash -c '. tests/support/released.sh; ! released_build $$LATEST_RELEASE || released_make $$LATEST_RELEASE java-client typescript-client'
