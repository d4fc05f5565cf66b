##@ Test

SITE_CONSUL := $(abspath $(BUILD))/programs/consul

.PHONY: check-site
check-site: deps-all all go-modules java-client typescript-client $(SITE_CONSUL)/complete ## rehearse the manual's procedures on a site with bystanders, or random faults with STEPS=faults
	$(Q)$(RUN_ENV) CONSUL=$(SITE_CONSUL)/bin/consul $(foreach name,STEPS SITE_BIN KEEP SEED FIRST ROUNDS MEMBERS,$(name)='$($(name))') tests/site/run.sh
