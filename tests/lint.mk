# Formatting, linters and static analysis.

##@ Format and lint

NEEDS_lint := clang-format=clang-format shellcheck=shellcheck mandoc=mandoc clang-tidy-22=clang-tidy-22 \
              checkstyle=checkstyle flake8=flake8 mypy=mypy $(ZOOKEEPER_C)
$(eval $(call dependency_rule,lint,deps-all))

SOURCES = $(shell command find shared server client examples tests -name '*.[ch]')

.PHONY: format
format: deps-lint format-java format-typescript ## format the C sources, and the Java and TypeScript clients
	clang-format -i $(SOURCES)

.PHONY: lint
lint: analyze lint-java lint-typescript ## check includes, formatting, scripts and man pages, and run the static analysis
	+$(Q)VERSION=$(VERSION) tests/lint.sh

.PHONY: analyze
analyze: deps-lint $(SCHEMA) $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%) ## clang-tidy, Checkstyle, flake8 and mypy; FILES="..." for some files only
	+$(Q)ANALYZE_FLAGS='-std=c23 -I$(B)/gen -I$(B)/include $(subst ',,$(REAL_CPPFLAGS))' tests/analyze.sh $(FILES)
