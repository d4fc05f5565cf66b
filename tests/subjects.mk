# `make check-subject SUBJECT=consul` runs all tests of a subject, whether the gate runs them or only the nightly run.
#
# Each folder of tests/system is a subject.  A test elsewhere joins it with `subject=NAME`, and TARGETS_ABOUT_NAME adds targets.

##@ Test

SUBJECTS := $(sort $(notdir $(wildcard tests/system/*)) packaging)

USES_A_RELEASE = $(shell grep -lE 'released_build|use_release' $(SYSTEM_SCRIPTS) tests/property/*.sh)

TARGETS_ABOUT_agent      := check-agent-applications
TARGETS_ABOUT_consul     := check-consul-clients
TARGETS_ABOUT_ensemble   := sim-planted
TARGETS_ABOUT_go         := check-go-platforms
TARGETS_ABOUT_namespace  := sim-planted
TARGETS_ABOUT_packaging  := installcheck check-artifacts check-containers check-kubernetes check-minimal
TARGETS_ABOUT_storage    := sim-planted check-newest
TARGETS_ABOUT_tls        := check-newest
TARGETS_ABOUT_zookeeper  := check-zookeeper-clients

# $(call tests_about,SUBJECT,FLAVOUR)
tests_about = $(filter $(call tests_with,subject=$(1)) $(if $(filter upgrade,$(1)),$(USES_A_RELEASE)),$(TESTS_OF_$(2)))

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
