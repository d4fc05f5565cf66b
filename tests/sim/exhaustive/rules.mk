# The exhaustive search of small scopes.

##@ Simulate and fuzz

SRC_exhaustive := $(wildcard tests/sim/exhaustive/*.c)

$(B)/synod-exhaustive: $(call objects,$(SRC_exhaustive)) $(call archives,paxos shared)
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_shared)

# make sim-exhaustive              2 to 4 minutes
# make sim-exhaustive LEVEL=quick  a few seconds;  LEVEL=night TIME=600: as far as it comes
.PHONY: sim-exhaustive
sim-exhaustive: $(B)/synod-exhaustive ## model-check the consensus core in small scopes (LEVEL=quick|night)
	+$(Q)$(B)/synod-exhaustive --level $(or $(LEVEL),default) $(if $(TIME),--seconds $(TIME))
