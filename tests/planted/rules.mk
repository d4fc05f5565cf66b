# The injected bugs of shared/base/planted.def.

FLAVOUR_CFLAGS_planted := -O2 -g1 -DSYNOD_PLANTED

# This flavour compiles only the sources that mention an injected bug, and copies the release build's other objects.
ifeq ($(FLAVOUR),planted)
UNCHANGED := $(shell grep -riL planted --include='*.c' shared server client tests)
$(call objects,$(UNCHANGED)): $(B)/obj/%.o: $(BUILD)/release/obj/%.o
	@mkdir -p $(@D) && cp $< $@
endif

PLANTED_PROGRAMS = synod-exhaustive synod-sim synod-property scenario $(UNIT_TESTS:%=unit/%)

.PHONY: sim-planted
sim-planted: $(addprefix $(B)/,$(PLANTED_PROGRAMS)) ## check that the tests catch the injected bugs, or BUGS="ADOPT_OWN ..."
	+$(Q)$(MAKE) -s FLAVOUR=planted $(addprefix $(BUILD)/planted/,$(PLANTED_PROGRAMS))
	+$(Q)[ "$(RUN)" = no ] || B=$(BUILD)/planted SEEDS=$(or $(N),3000) tests/sim/planted.sh $(BUGS)
