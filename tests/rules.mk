# Builds the test programs.  tests/suites.mk decides which of them run.

include tests/dependencies.mk

UNIT_TESTS   := $(patsubst tests/unit/%.c,%,$(wildcard tests/unit/*/*.c))
FUZZ_TARGETS := $(patsubst tests/fuzz/%.c,%,$(filter-out tests/fuzz/replay.c,$(wildcard tests/fuzz/*.c)))

RUN_ENV = B=$(B) SYNOD_BIN=$(abspath $(B)) VERSION=$(VERSION) MAKE_PROGRAM="$(MAKE)" SHARED_LIBS="$(LIBS_shared)" \
          TSAN_OPTIONS="suppressions=$(CURDIR)/tests/tsan.supp $$TSAN_OPTIONS"

SRC_fakes   := $(wildcard tests/support/fake_*.c)
SRC_support := $(filter-out $(SRC_fakes),$(wildcard tests/support/*.c))
$(foreach layer,fakes support,$(eval $(call layer_rule,$(layer))))

$(call objects,$(call tree,tests,*.c)): | deps-test
.SECONDARY:

# Optimizing these would take longer than running them, except with ThreadSanitizer.
ifneq ($(FLAVOUR),tsan)
$(B)/obj/tests/unit/%.o $(B)/obj/tests/system/%.o: REAL_CFLAGS += -O0 -U_FORTIFY_SOURCE
endif

# tests/unit/LAYER/NAME.c is one program, linked with LAYER, the layers below it and tests/support.
ARCHIVES_FOR_shared    := shared network zookeeper jute base fakes # the transport suite and the fake members use nng
ARCHIVES_FOR_base      := base shared
ARCHIVES_FOR_paxos     := paxos shared
ARCHIVES_FOR_storage   := storage namespace paxos base consul shared
ARCHIVES_FOR_namespace := $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_network   := network zookeeper jute $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_watch     := watch member $(ARCHIVES_FOR_network) fakes
ARCHIVES_FOR_member    := client executor worker auth $(ARCHIVES_FOR_watch)
ARCHIVES_FOR_zookeeper := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_auth      := $(ARCHIVES_FOR_member) # tests/support runs whole members
ARCHIVES_FOR_worker    := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_executor  := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_config    := config jute $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_gateway   := gateway health json $(LIBRARY_LAYERS) $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_agent     := agent $(ARCHIVES_FOR_gateway)
ARCHIVES_FOR_client    := client $(ARCHIVES_FOR_shared)
ARCHIVES_FOR_record    := record $(ARCHIVES_FOR_client)
ARCHIVES_FOR_discovery := discovery $(ARCHIVES_FOR_record)
ARCHIVES_FOR_binding   := binding $(ARCHIVES_FOR_discovery)
ARCHIVES_FOR_json      := json $(LIBRARY_LAYERS) shared
ARCHIVES_FOR_cli       := cli json $(LIBRARY_LAYERS) jute $(ARCHIVES_FOR_storage)

LIBS_test = $(call flags,test,libs cmocka) $(LIBS_client) $(LIBS_server) $(LIBS_shared)

# gold links the hundreds of test programs several times faster than the default linker.
# But it prints a warning for each symbol of clang's ASan runtime.
TEST_LINKER := $(if $(filter fuzz,$(FLAVOUR)),,$(if $(wildcard /usr/bin/ld.gold),-fuse-ld=gold))
define link_test
@mkdir -p $(@D)
$(Q)$(CC) $(REAL_LDFLAGS) $(TEST_LINKER) -o $@ $(call group,$^) $(LIBS_test)
endef

$(foreach test,$(UNIT_TESTS),$(eval $(B)/unit/$(test): $(call archives,$(ARCHIVES_FOR_$(firstword $(subst /, ,$(test)))) support)))
$(B)/unit/%: $(B)/obj/tests/unit/%.o
	$(link_test)

$(B)/scenario: $(call objects,$(wildcard tests/scenario/*.c)) $(call archives,paxos shared support)
	$(link_test)

$(B)/system/%: $(B)/obj/tests/system/%.o $(call archives,$(LIBRARY_LAYERS) base shared support)
	$(link_test)

$(B)/name-rules: $(B)/obj/tests/system/zookeeper/name_rules/ids.o $(call archives,$(ARCHIVES_FOR_auth))
	$(link_test)

# A fuzz target replays its saved inputs; in the flavour "fuzz" libFuzzer drives it.
FUZZ_DRIVER := $(if $(filter fuzz,$(FLAVOUR)),,$(B)/obj/tests/fuzz/replay.o)
$(B)/fuzz/%: $(B)/obj/tests/fuzz/%.o $(FUZZ_DRIVER) $(call archives,$(LAYERS) fakes support)
	$(link_test) $(if $(filter fuzz,$(FLAVOUR)),-fsanitize=fuzzer)

# A sanitized program has many relocations, and the tests start thousands.
$(BUILD)/asan/synod $(BUILD)/asan/synodd: private REAL_LDFLAGS += -no-pie

# A server in which certain writes crash.
$(B)/synodd-crashing: $(B)/obj/tests/crash/injected.o
$(B)/synodd-crashing: private REAL_LDFLAGS += -Wl,--wrap=op_put,--wrap=member_new

# What programs compiled today rely on: the types of all functions, as the public headers have them.
# tests/system/library/abi.sh compares every build with client/libsynod.abi.
$(B)/abi/interface.so: $(B)/libsynod.so.$(SOVERSION) $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%)
	@mkdir -p $(@D)
	$(Q){ echo '#include <synod/discovery.h>'; nm -D --defined-only $< | \
		sed -n '/ synod_binding_/d; s/.* T \(synod_[a-z_]*\).*/__typeof__(\1) *interface_of_\1;/p'; } >$(@:.so=.c)
	$(Q)cd $(@D) && cc -g -shared -fPIC -I../include -o interface.so interface.c
.PHONY: abi
abi: deps-all $(B)/abi/interface.so ## regenerate client/libsynod.abi after an intended change to the interface
	$(Q)abidw --no-show-locs --no-corpus-path --no-comp-dir-path --out-file client/libsynod.abi $(B)/abi/interface.so

include tests/suites.mk tests/gate.mk tests/subjects.mk tests/lint.mk $(wildcard tests/*/rules.mk tests/*/*/rules.mk)
