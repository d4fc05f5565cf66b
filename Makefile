# Builds Synod's programs.  `make help` prints every target.  The other rules are in:
#
#     etc/dependencies.mk   finding and installing libraries and tools
#     client/rules.mk       the library
#     examples/rules.mk     the examples
#     etc/install.mk        installation and packages
#     etc/release/rules.mk  the files of a release
#     tests/rules.mk        tests, linters and benchmarks

comma     := ,
VERSION   := 0.11.0
SOVERSION := 1
FLAVOUR   ?= release
BUILD     ?= build
B         := $(BUILD)/$(FLAVOUR)

.PHONY: all programs always
all: programs libraries ## build synodd, synod, synod-agent and libsynod into build/release
programs: $(B)/synodd $(B)/synod $(B)/synod-agent ## only the programs

# As many jobs as processors unless the command line says otherwise, each one's output in one piece.
# The demo and the examples print as they run.
ifeq ($(MAKELEVEL),0)
ifeq ($(filter -j%,$(MAKEFLAGS)),)
MAKEFLAGS += -j$(shell nproc 2>/dev/null || echo 2)
endif
MAKEFLAGS += --output-sync=$(if $(filter check-site demo example-%,$(MAKECMDGOALS)),none,target)
endif
MAKEFLAGS += --no-print-directory --no-builtin-rules

# ---- compiler ----

# Without PATH, gcc does not find its own programs.  $(shell) does not get this value, so `command` makes it use the shell's default.
export PATH ?= /usr/local/bin:/usr/bin:/bin

CC ?= cc
ifneq ($(filter default undefined,$(origin CC)),)
CC := $(if $(shell command -v ccache 2>/dev/null),ccache )$(if $(filter fuzz,$(FLAVOUR)),clang-22,cc)
endif

# By default these are the compiler's own, so that CC alone selects a cross toolchain.
tool_of_compiler = $(shell PATH='$(PATH)' $(CC) -print-prog-name=$(1) 2>/dev/null || echo $(1))
ifneq ($(filter default undefined,$(origin AR)),)
AR = $(call tool_of_compiler,ar)
endif
ifneq ($(filter default undefined,$(origin LD)),)
LD = $(call tool_of_compiler,ld)
endif
OBJCOPY ?= $(call tool_of_compiler,objcopy)

SANITIZE_ADDRESS       := -fsanitize=address,undefined -fno-sanitize-recover=undefined
FLAVOUR_CFLAGS_release := -O2 -g
FLAVOUR_CFLAGS_asan    := -O1 -g $(SANITIZE_ADDRESS) -fno-omit-frame-pointer
FLAVOUR_CFLAGS_tsan    := -O1 -g -fsanitize=thread
FLAVOUR_CFLAGS_fuzz    := -O1 -g -fsanitize=fuzzer-no-link $(SANITIZE_ADDRESS)
FLAVOUR_CFLAGS_coverage := -Og -g --coverage -fprofile-update=atomic
HARDENING_release      := -D_FORTIFY_SOURCE=2 -fstack-protector-strong
HARDENING_LD_release   := -Wl,-z,relro,-z,now

# synodd is optimized as a whole program.  The objects keep their ordinary code too, and everything else links that:
# it is quicker, and the tests wrap functions.  CFLAGS=-fno-lto saves the time of that link.
LTO_release := $(if $(filter -O0 -Og -fno-lto,$(CFLAGS)),,-flto=auto -ffat-lto-objects)
LTO          = $(LTO_$(FLAVOUR))
LINK_MODE    = $(if $(LTO_release),-fno-lto)

WARNINGS := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith \
            -Wwrite-strings -Wundef -Wvla -Wformat=2
ifeq ($(WERROR),1)
WARNINGS += -Werror
endif

# The prefix map keeps the build's directory out of the programs, so that they can be reproduced.
REAL_CPPFLAGS = -I. -D_GNU_SOURCE -DSYNOD_RELEASE='"$(VERSION)"' $(CPPFLAGS) $(CFLAGS_libraries)
REAL_CFLAGS   = -std=c23 -fPIC -fvisibility=hidden -pthread -ffile-prefix-map=$(CURDIR)=. $(WARNINGS) \
                $(FLAVOUR_CFLAGS_$(FLAVOUR)) $(HARDENING_$(FLAVOUR)) $(LTO) $(CFLAGS)
REAL_LDFLAGS  = -pthread $(LINK_MODE) $(FLAVOUR_CFLAGS_$(FLAVOUR)) $(HARDENING_LD_$(FLAVOUR)) $(LDFLAGS)

ifeq ($(V),1)
Q :=
else
Q := @
endif
say = $(if $(Q),@echo "  $(1)")

include etc/dependencies.mk

# ---- layers ----

# The files of folders and of two levels below them: $(call tree,FOLDERS,PATTERN).
tree = $(wildcard $(foreach folder,$(1),$(folder)/$(2) $(folder)/*/$(2) $(folder)/*/*/$(2)))

# Each layer is one archive.  tests/lint.sh checks which layers may include which.
SERVER_FOLDERS := daemon config member executor worker auth watch network zookeeper storage namespace paxos base
CLIENT_FOLDERS := cli json binding discovery record
LAYERS         := agent gateway health $(SERVER_FOLDERS) $(CLIENT_FOLDERS) client jute consul shared
SERVER_LAYERS  := $(SERVER_FOLDERS) jute consul shared
LIBRARY_LAYERS := discovery record client

sources = $(filter-out %/main.c,$(call tree,$(1),*.c))
$(foreach layer,agent gateway health $(SERVER_FOLDERS),$(eval SRC_$(layer) := $(call sources,server/$(layer))))
$(foreach layer,$(CLIENT_FOLDERS),$(eval SRC_$(layer) := $(call sources,client/$(layer))))
SRC_client := $(call sources,client/base client/session client/api client/recipes)
SRC_jute   := $(call sources,shared/zookeeper)
SRC_consul := $(call sources,shared/consul)
SRC_shared := $(filter-out $(SRC_jute) $(SRC_consul),$(call sources,shared))

objects  = $(patsubst %.c,$(B)/obj/%.o,$(1))
archive  = $(B)/lib/$(1).a
archives = $(foreach layer,$(1),$(call archive,$(layer)))
group    = -Wl,--start-group $(1) -Wl,--end-group

# A source that is gone must also leave its archive: each remembers what it was made of.
define layer_rule
$(B)/lib/$(1).a: $$(call objects,$$(SRC_$(1))) | deps-build
	@mkdir -p $$(@D)
	$$(Q)rm -f $$@ && $$(AR) rcsD $$@ $$(filter %.o,$$^) && echo $$(SRC_$(1)) >$$(@D)/$(1).list
ifneq ($$(strip $$(file <$(B)/lib/$(1).list)),$$(strip $$(SRC_$(1))))
$(B)/lib/$(1).a: always
endif
endef
$(foreach layer,$(LAYERS),$(eval $(call layer_rule,$(layer))))

$(B)/obj/%.o: %.c | deps-build
	@mkdir -p $(@D)
	$(call say,CC   $<)
	$(Q)$(CC) $(REAL_CPPFLAGS) $(REAL_CFLAGS) -MMD -MP -c -o $@ $<

$(B)/obj/client/cli/%.o: LTO :=
$(B)/obj/tests/%.o: LTO :=
$(B)/obj/server/daemon/main.o: Makefile # which has the version
$(B)/obj/server/gateway/rest/console.o: $(call tree,server/gateway/rest/console,*.*)
$(B)/obj/server/gateway/rest/openapi.o: docs/openapi.json
$(B)/obj/client/cli/completion.o: $(wildcard etc/completions/*)

-include server/namespace/rules.mk

# ---- programs ----

$(B)/synodd: private LINK_MODE = $(LTO) -ffile-prefix-map=$(CURDIR)=.

# The gateways are clients of their own member, so the server contains the library.
$(B)/synodd $(B)/synodd-crashing: $(B)/obj/server/daemon/main.o $(call archives,gateway health json $(LIBRARY_LAYERS) $(SERVER_LAYERS))
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_server) $(LIBS_client) $(LIBS_shared)

# Backups are checked by what members check their databases with.
$(B)/synod: $(B)/obj/client/cli/main.o $(call archives,cli json $(LIBRARY_LAYERS) storage namespace paxos base jute consul shared)
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_client) $(LIBS_cli) $(LIBS_shared)

# It takes only what it uses from the archives, and needs few of the server's libraries.
$(B)/synod-agent: $(B)/obj/server/agent/main.o $(call archives,agent gateway health json $(LIBRARY_LAYERS) daemon namespace base consul shared)
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) -Wl,--as-needed $(LIBS_server) $(LIBS_client) $(LIBS_shared)

.PHONY: demo
demo: deps-demo programs shared-library ## run a small system through failures; KEEP=1 leaves it running
	$(Q)SYNOD_BIN=$(B) KEEP=$(KEEP) bash examples/demo/run.sh

.PHONY: clean
clean: ## remove everything that was built
	rm -rf $(BUILD)

# A target's description follows "##", and a line "##@ GROUP" sets the group of the targets below it.
HELP_GROUPS := Build,Install and package,Format and lint,Test,Simulate and fuzz,Test with other software,Test the packaging,Benchmark
.PHONY: help
help: ## list the targets
	@echo "usage: make [TARGET] [FLAVOUR=release|asan|tsan] [V=1] [WERROR=1] [CFLAGS=...]"
	@awk -F ':.*## ' 'BEGIN { count = split("$(HELP_GROUPS)", groups, ",") } \
		FNR == 1 { group = groups[1] } \
		sub(/^##@ /, "") { group = $$0 } \
		/^[a-z0-9-]+:.*## / { rows[group] = rows[group] sprintf("  %-28s %s\n", $$1, $$2) } \
		END { for (i = 1; i <= count; i++) if (groups[i] in rows) printf "\n%s:\n%s", groups[i], rows[groups[i]] }' \
		$(filter-out %.d,$(MAKEFILE_LIST))

include client/rules.mk
# The Python sdist and the container build have only a part of the tree.
-include etc/install.mk tests/rules.mk examples/rules.mk etc/release/rules.mk
-include $(shell find $(B)/obj -name '*.d' 2>/dev/null)
