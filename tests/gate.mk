# Divides the tests of `make check-all` between the gate and the nightly run, `.ci/run --release`.  In each flavour,
# check-nightly runs whatever the gate omits, so these lists cannot drop a test.
#
# A new test runs in the gate, in the release flavour.  If its section then exceeds its budget, move a test to NIGHTLY_TESTS.
# Keep a system test of every feature and client library in the gate.

NIGHTLY_TESTS = $(OF_OLD_RELEASES) $(call system_tests, \
	agent_failover.sh tokens.sh backup/backup.sh bench_pause.sh cli_words.sh \
	$(addprefix conformance/,endpoints.sh mixed.sh outages.sh services.sh sessions.sh watches.sh) \
	$(addprefix conformance/,lock_watch.sh mixed_members.sh released_members.sh uploads.sh) \
	agent_registry_faults.sh upgrade_under_load.sh conformance/shutdown.sh host_drain.sh lifecycle_rollback_0_6.sh \
	lifecycle_checker.sh write_buffer.sh ensemble/rejoin.sh name_server.sh large_history_and_paths.sh crash_loop_retry.sh \
	agent_settings_consul.sh agent_registry_consul.sh agent_registry_versions.sh \
	agent_hosts.sh catalog_index.sh consul.sh consul_concurrent.sh consul_machines.sh consul_records_upgrade.sh \
	daemon/memory.sh memory_filters.sh transfers_full_link.sh storm fleet.sh histories.sh \
	crowd partial_faults.sh replace_all.sh demo.sh demo_tours.sh gateway_stress.sh typescript/toolchains.sh \
	$(foreach name,go java typescript,$(name)/outside.sh) java/versions.sh python_learners.sh python_recipes.sh python_stress.sh \
	$(patsubst %,lifecycle_%.sh,backup full_disk members recover restart shrink) \
	spring_gateway.sh spring_page.sh spring_restarts.sh spring_versions.sh \
	damage.sh snapshots.sh trimming.sh encryption.sh queue_released.sh zookeeper_differential.sh \
	$(patsubst %,zookeeper_sasl_%.sh,faults import level upgrade))

# These run under ASan instead: parsers, protocols and the library.
SANITIZED_TESTS = $(call system_tests, \
	acl_clients.sh agent_registry.sh audit.sh logins.sh recover.sh doctor.sh hostile members.sh failed_sync.sh damage_alone.sh \
	agent_protocol.sh consul_agent.sh consul_isolation.sh consul_requests.sh dns.sh health_checks.sh lookups.sh sharing \
	http_instances.sh http_protocol.sh http_tls.sh candidates forks inherited shutdown examples.sh large_requests.sh lock_paths.sh \
	python_objects.sh python_registration.sh zookeeper_commands.sh zookeeper_filter.sh zookeeper_kazoo.sh \
	zookeeper_sasl.sh agent_forwarding.sh agent_retries.sh)

# The gate builds only the latest release.  It omits the scripts that name another, and runs a part of those that choose.
LATEST_RELEASE  = $(shell command sed -n 's/^declare_release \([0-9.]*\) .*/\1/p' tests/support/released.sh | tail -n 1)
OF_OLD_RELEASES = $(shell grep -lP '(released_build|use_release) (?!$(LATEST_RELEASE))\d' $(SYSTEM_SCRIPTS))
OF_ANY_RELEASE  = $(shell grep -l tested_releases $(SYSTEM_SCRIPTS) tests/property/*.sh)

# `make check` runs these.  Under ASan, the property test, the scenarios and the system tests run the same layers.
SLOW_UNIT_TESTS = $(addprefix unit/,discovery/picker paxos/ensemble watch/large_state member/% namespace/% storage/%)

GATE_OF_release = $(filter-out $(SHORT_TESTS) $(NIGHTLY_TESTS) $(SANITIZED_TESTS),$(TESTS_OF_release))
GATE_OF_asan    = $(filter-out $(SLOW_UNIT_TESTS),$(IN_PROCESS)) $(SANITIZED_TESTS)
GATE_OF_tsan    = $(filter unit/client/% unit/binding/%,$(TESTS_OF_tsan))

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
