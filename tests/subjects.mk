# `make check-subject SUBJECT=consul` runs all tests of a subject, whether the gate runs them or only the nightly run.
#
# Each folder of tests/system is a subject.  TESTS_ABOUT_NAME adds tests from elsewhere, and TARGETS_ABOUT_NAME adds targets.

SUBJECTS := $(sort $(notdir $(wildcard tests/system/*)) packaging)

unit_layers = $(1:%=unit/%/%)
CONFORMANCE := tests/system/conformance/%

TESTS_ABOUT_access     := unit/auth/% unit/client/login% unit/member/logins fuzz/acl fuzz/credentials %access.sh %permissions.sh \
                          $(addprefix unit/namespace/,access acl% ancestors denial permission)
TESTS_ABOUT_agent      := unit/agent/% unit/base/advertised fuzz/agent_config
TESTS_ABOUT_backup     := unit/storage/backup unit/executor/backups unit/member/recovery unit/member/restore_vote %_backup.sh %_recover.sh
TESTS_ABOUT_cli        := $(call unit_layers,cli json) %/cli_discovery.sh
TESTS_ABOUT_consul     := unit/gateway/% unit/namespace/kv% fuzz/consul% fuzz/kv fuzz/pattern
TESTS_ABOUT_daemon     := $(call unit_layers,base config network shared) fuzz/config fuzz/frame fuzz/pack fuzz/protocol %/partial_faults.sh
TESTS_ABOUT_discovery  := $(call unit_layers,discovery gateway record) $(addprefix unit/namespace/,brake drain op_register outage) \
                          fuzz/dns fuzz/health fuzz/instance fuzz/record %/conformance/services.sh %/http_instances.sh
TESTS_ABOUT_ensemble   := $(call unit_layers,member paxos) scenario synod-exhaustive tests/sim/% fuzz/paxos_message \
                          %/divergence.sh %/lifecycle_members.sh %/lifecycle_restart.sh
TESTS_ABOUT_go         := $(CONFORMANCE)
TESTS_ABOUT_http       := $(call unit_layers,gateway json) fuzz/http
TESTS_ABOUT_java       := $(CONFORMANCE)
TESTS_ABOUT_library    := $(call unit_layers,client discovery record shared) $(CONFORMANCE) %/upgrade/released.sh
TESTS_ABOUT_namespace  := $(call unit_layers,executor namespace watch) tests/property/% tests/sim/% %/released_state.sh \
                          fuzz/command fuzz/path fuzz/property
TESTS_ABOUT_packaging  := %/dependencies.sh %/set_names.sh %/service_setup.sh %/systemd_hosts.sh
TESTS_ABOUT_python     := unit/binding/% $(CONFORMANCE) %/queue_released.sh
TESTS_ABOUT_storage    := $(call unit_layers,storage worker) tests/sim/% fuzz/identity fuzz/journal fuzz/pledge \
                          %/released_data.sh %/lifecycle_full_disk.sh %/lifecycle_shrink.sh
TESTS_ABOUT_tls        := unit/shared/tls% unit/shared/transport_tls unit/auth/revocations %/http_tls.sh
TESTS_ABOUT_typescript := $(CONFORMANCE)
TESTS_ABOUT_upgrade     = unit/member/level% unit/namespace/level% unit/member/released_levels %/released %/upgrade_under_load.sh \
                          $(shell grep -lE 'released_build|use_release' $(SYSTEM_SCRIPTS) tests/property/*.sh)
TESTS_ABOUT_zookeeper  := unit/zookeeper/% unit/auth/sasl_files unit/cli/zookeeper_import fuzz/zookeeper

TARGETS_ABOUT_agent      := check-agent-applications
TARGETS_ABOUT_consul     := check-consul-clients
TARGETS_ABOUT_ensemble   := sim-planted
TARGETS_ABOUT_go         := check-go-newest check-go-platforms
TARGETS_ABOUT_namespace  := sim-planted
TARGETS_ABOUT_packaging  := installcheck check-artifacts check-containers check-minimal
TARGETS_ABOUT_storage    := sim-planted check-newest
TARGETS_ABOUT_tls        := check-newest
TARGETS_ABOUT_typescript := check-typescript-newest
TARGETS_ABOUT_zookeeper  := check-zookeeper-clients

# $(call tests_about,SUBJECT,FLAVOUR)
tests_about = $(filter system/$(1)/% tests/system/$(1)/% $(TESTS_ABOUT_$(1)),$(TESTS_OF_$(2)))

# The steps run one after another, also with -j, and a failure does not stop the others.
FLAVOURS ?= release asan tsan
subject_steps = $(foreach flavour,$(FLAVOURS),$(if $(call tests_about,$(SUBJECT),$(flavour)), \
                    $(MAKE) FLAVOUR=$(flavour) ONLY='$(call tests_about,$(SUBJECT),$(flavour))' check || status=1;)) \
                $(foreach target,$(TARGETS_ABOUT_$(SUBJECT)),$(MAKE) $(target) || status=1;)

.PHONY: check-subject
check-subject: ## run all tests of SUBJECT=consul, including the nightly ones; FLAVOURS=release omits the sanitizers
	$(if $(and $(filter 1,$(words $(SUBJECT))),$(filter $(SUBJECT),$(SUBJECTS))),,$(error SUBJECT must be one of: $(SUBJECTS)))
	$(foreach flavour,$(FLAVOURS),$(if $(TESTS_OF_$(flavour)),,$(error FLAVOURS: there is no flavour $(flavour))))
	+$(Q)status=0; $(subject_steps) exit $$status
