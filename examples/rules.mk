# Builds the examples below $(BUILD).  `make example-LANGUAGE` runs one.

# The examples see what an application sees: the public headers and the library.
EXAMPLE_INPUTS := $(B)/libsynod.a $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%)
EXAMPLES       := $(patsubst examples/c/%.c,$(B)/examples/%,$(wildcard examples/c/*.c))
$(EXAMPLES): $(B)/examples/%: examples/c/%.c $(EXAMPLE_INPUTS)
	@mkdir -p $(@D)
	$(call say,LD   $@)
	$(Q)$(CC) -I$(B)/include $(REAL_CFLAGS) $(REAL_LDFLAGS) -o $@ $< $(B)/libsynod.a $(LIBS_client) $(LIBS_shared)

# The C++ header, with warnings as strict as its users may have.  With ASan, g++ 12 takes std::optional for uninitialized.
CXX_EXAMPLES := $(patsubst examples/cpp/%.cc,$(B)/examples/%,$(wildcard examples/cpp/*.cc))
$(CXX_EXAMPLES): $(B)/examples/%: examples/cpp/%.cc $(EXAMPLE_INPUTS) | deps-test
	@mkdir -p $(@D)
	$(call say,LD   $@)
	$(Q)$(CXX) -std=c++23 -Wall -Wextra $(if $(filter 1,$(WERROR)),-Werror) -isystem $(B)/include \
		$(if $(filter asan,$(FLAVOUR)),-Wno-maybe-uninitialized) \
		$(FLAVOUR_CFLAGS_$(FLAVOUR)) $(REAL_LDFLAGS) -o $@ $< $(B)/libsynod.a $(LIBS_client) $(LIBS_shared)

.PHONY: examples
examples: $(EXAMPLES) $(CXX_EXAMPLES) ## build the C and C++ examples; example-c, example-go and so on run a tour

$(TS_BUILD)/example/tour.mjs: examples/typescript/tour.mts $(TS_PACKAGE)/built
	@echo "  TSC  $<"
	$(Q)mkdir -p $(@D)/node_modules && cp $< $(@D)
	$(Q)ln -sfn $(TS_PACKAGE) $(@D)/node_modules/synod-client
	$(Q)$(TS_ENV) cd $(@D) && tsc --strict --noEmitOnError --skipLibCheck --target es2022 --lib es2022 --module node16 \
		--typeRoots $(TS_PACKAGE)/node_modules/@types --types node $(<F)

$(JAVA_BUILD)/example/shop.jar: $(shell command find examples/spring -type f) $(JAVA_BUILD)/spring/starter
	@echo "  MVN  examples/spring"
	$(Q)rm -rf $(@D)
	$(Q)$(call spring_maven,examples/spring) -Dmaven.test.skip package

NEEDS_go := -=go
$(eval $(call dependency_rule,go,))

TOUR_OF_c          := $(B)/examples/tour
TOUR_OF_cpp        := $(B)/examples/tour_cpp
TOUR_OF_python     := deps-demo shared-library
TOUR_OF_go         := deps-go
TOUR_OF_java       := java-package
TOUR_OF_typescript := $(TS_BUILD)/example/tour.mjs
TOUR_OF_spring     := $(JAVA_BUILD)/example/shop.jar

TOURS := c cpp python go java typescript spring
$(foreach tour,$(TOURS),$(eval example-$(tour): $(TOUR_OF_$(tour))))
.PHONY: $(TOURS:%=example-%)
$(TOURS:%=example-%): example-%:
	$(Q)SYNOD_BIN=$(B) examples/run.sh $*
