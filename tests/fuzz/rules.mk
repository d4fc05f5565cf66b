# Fuzzing.  tests/rules.mk builds the targets.

##@ Simulate and fuzz

NEEDS_fuzz := clang-22=clang-22 libclang-rt-22-dev=clang:libclang_rt.fuzzer
$(eval $(call dependency_rule,fuzz,deps-test))

# New inputs are gathered in build/fuzz/corpus; what is worth keeping moves to tests/fuzz/corpus.
# A seed other than 0 makes the search the same each time.
FUZZ_SECONDS ?= 60
FUZZ_SEED    ?= 0
.PHONY: fuzz fuzz-build fuzz-run
fuzz: deps-fuzz ## fuzz each parser for FUZZ_SECONDS
	+$(Q)$(MAKE) -k FLAVOUR=fuzz CC=clang-22 fuzz-run
# With the two main files, this build shows all of clang's warnings about the product.
fuzz-build: $(FUZZ_TARGETS:%=$(B)/fuzz/%) $(call objects,server/daemon/main.c client/cli/main.c)
fuzz-run: fuzz-build $(addprefix fuzz-run/,$(FUZZ_TARGETS))
.PHONY: $(addprefix fuzz-run/,$(FUZZ_TARGETS))
$(addprefix fuzz-run/,$(FUZZ_TARGETS)): fuzz-run/%: $(B)/fuzz/%
	$(Q)echo "== fuzz/$* for $(FUZZ_SECONDS) s"; \
	mkdir -p $(B)/corpus/$* $(B)/log; \
	$< -seed=$(FUZZ_SEED) -max_total_time=$(FUZZ_SECONDS) -timeout=10 -rss_limit_mb=1024 -max_len=65536 \
		-artifact_prefix=$(B)/log/$*- $(B)/corpus/$* $(wildcard tests/fuzz/corpus/$*) \
		>$(B)/log/$*.log 2>&1 || { tail -n 60 $(B)/log/$*.log; exit 1; }; \
	grep -ao 'Done [0-9]* runs.*' $(B)/log/$*.log
