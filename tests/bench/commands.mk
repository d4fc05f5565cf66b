# The benchmark of single commands, which needs no server.

$(B)/bench-commands: $(B)/obj/tests/bench/commands.o $(call archives,$(ARCHIVES_FOR_storage))
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_test)

.PHONY: bench-commands
bench-commands: $(B)/bench-commands ## measure the CPU time and memory of the most expensive commands (BENCH_CASE)
	+$(Q)directory=$$(mktemp -d); $< "$$directory" "$(BENCH_CASE)"; status=$$?; rm -r "$$directory"; exit $$status
