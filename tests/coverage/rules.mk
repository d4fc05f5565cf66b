# Line coverage.

##@ Test

# Members that are killed keep their counters: see tests/coverage/survivor.c.
ifeq ($(FLAVOUR),coverage)
$(B)/synodd: $(B)/obj/tests/coverage/survivor.o
$(B)/obj/tests/%.o: FLAVOUR_CFLAGS_coverage := -Og -g
endif
COVERAGE := $(abspath $(BUILD))/coverage
.PHONY: coverage coverage-report
coverage: ## run the tests, or ONLY="...", and report line coverage per folder
	$(Q)mkdir -p $(COVERAGE) && find $(COVERAGE) -name '*.gcda' -delete
	+$(Q)GCOV_ERROR_FILE=$(COVERAGE)/gcov.log $(MAKE) FLAVOUR=coverage check-all; status=$$?; \
	python3 tests/coverage/report.py $(COVERAGE)/obj $(FOLDER) && exit $$status
coverage-report: ## report the last run again; FOLDER=server/storage lists its uncovered lines
	$(Q)python3 tests/coverage/report.py $(COVERAGE)/obj $(FOLDER)
