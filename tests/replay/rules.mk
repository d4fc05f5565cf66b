# The programs that write and replay journals: see tests/data/journals/README.md.

$(B)/replay/commands: $(call objects,tests/support/invent.c)
$(B)/replay/%: $(B)/obj/tests/replay/%.o $(call archives,namespace consul shared)
	$(link_test)

# The state machine once more, with force.h in place of level_has().  Optimizing it would take longer than running it.
SRC_forced := $(SRC_namespace) $(filter shared/protocol/%,$(SRC_shared))
$(B)/obj/forced/%.o: %.c $(SCHEMA) | deps-build
	@mkdir -p $(@D)
	$(Q)$(CC) $(REAL_CPPFLAGS) -I$(B)/gen $(REAL_CFLAGS) -O0 -g0 -U_FORTIFY_SOURCE \
		-include tests/replay/force.h -MMD -MP -c -o $@ $<

$(B)/replay/apply-forced: $(B)/obj/tests/replay/apply.o $(call objects,$(SRC_forced:%=forced/%)) $(call archives,consul shared)
	$(link_test)
