##@ Test

.PHONY: check-site
check-site: deps-all all java-client typescript-client ## rehearse the manual's procedures on a site with bystanders; KEEP=1 leaves it running
	$(Q)$(RUN_ENV) STEPS='$(STEPS)' SITE_BIN='$(SITE_BIN)' KEEP='$(KEEP)' tests/site/run.sh
