# Synod: build, test, install.  `make help` prints every target.

comma     := ,
VERSION   := 0.4.0
SOVERSION := 1
FLAVOUR   ?= release
BUILD     ?= build
B         := $(BUILD)/$(FLAVOUR)

PREFIX     ?= /usr/local
BINDIR     ?= $(PREFIX)/bin
SBINDIR    ?= $(PREFIX)/sbin
LIBDIR     ?= $(PREFIX)/lib
INCLUDEDIR ?= $(PREFIX)/include
DATADIR    ?= $(PREFIX)/share
MANDIR     ?= $(DATADIR)/man
UNITDIR    ?= $(PREFIX)/lib/systemd/system
USERSDIR   ?= $(PREFIX)/lib/sysusers.d
SYSCONFDIR ?= $(if $(filter /usr /usr/local,$(PREFIX)),/etc,$(PREFIX)/etc)
DOCDIR     ?= $(DATADIR)/doc/synod
# Where Debian's Python looks for modules; of others it is the version's site-packages.
PYTHONDIR  ?= $(PREFIX)/lib/$(if $(filter /usr,$(PREFIX)),python3,$(PYTHON))/dist-packages
PYTHON      = $(or $(shell python3 -c 'import sys; print("python%d.%d" % sys.version_info[:2])' 2>/dev/null),python3)
DESTDIR    ?=

# Not every shell turns the ~ of PREFIX=~/synod into the home directory; and a place must have its whole name.
override PREFIX := $(abspath $(patsubst ~/%,$(HOME)/%,$(PREFIX)))

# Where the linker of programs does not look, they are told the place.
SYSTEM_LIBDIR := $(filter /usr/lib /usr/lib/%-linux-gnu /usr/local/lib /lib,$(LIBDIR))
RPATH         := $(if $(SYSTEM_LIBDIR),,-Wl$(comma)-rpath$(comma)$(LIBDIR))

# As many jobs as processors unless the command line says otherwise, each one's output in one piece.
ifeq ($(MAKELEVEL),0)
ifeq ($(filter -j%,$(MAKEFLAGS)),)
MAKEFLAGS += -j$(shell nproc 2>/dev/null || echo 2)
endif
MAKEFLAGS += --output-sync=target
endif
MAKEFLAGS += --no-print-directory

CC ?= cc
ifneq ($(filter default undefined,$(origin CC)),)
CC := $(if $(shell command -v ccache 2>/dev/null),ccache )$(if $(filter fuzz,$(FLAVOUR)),clang,cc)
endif

SANITIZE_ADDRESS       := -fsanitize=address,undefined -fno-sanitize-recover=undefined
FLAVOUR_CFLAGS_release := -O2 -g
FLAVOUR_CFLAGS_asan    := -O1 -g $(SANITIZE_ADDRESS) -fno-omit-frame-pointer
FLAVOUR_CFLAGS_tsan    := -O1 -g -fsanitize=thread
FLAVOUR_CFLAGS_fuzz    := -O1 -g -fsanitize=fuzzer-no-link $(SANITIZE_ADDRESS)
FLAVOUR_CFLAGS_coverage := -Og -g --coverage -fprofile-update=atomic
HARDENING_release      := -D_FORTIFY_SOURCE=2 -fstack-protector-strong
HARDENING_LD_release   := -Wl,-z,relro,-z,now

WARNINGS := -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith \
            -Wwrite-strings -Wundef -Wvla -Wformat=2
ifeq ($(WERROR),1)
WARNINGS += -Werror
endif

# The prefix map keeps the build's directory out of the programs, so that they can be reproduced.
REAL_CPPFLAGS = -I. -D_GNU_SOURCE -DSYNOD_RELEASE='"$(VERSION)"' $(CPPFLAGS) $(CFLAGS_libraries)
REAL_CFLAGS   = -std=c11 -fPIC -fvisibility=hidden -pthread -ffile-prefix-map=$(CURDIR)=. $(WARNINGS) \
                $(FLAVOUR_CFLAGS_$(FLAVOUR)) $(HARDENING_$(FLAVOUR)) $(CFLAGS)
REAL_LDFLAGS  = -pthread $(FLAVOUR_CFLAGS_$(FLAVOUR)) $(HARDENING_LD_$(FLAVOUR)) $(LDFLAGS)

# tests/lint.sh lists the files that may use each library.
LIBRARIES_shared := msgpack-c xxhash libssl libcrypto
LIBRARIES_server := nng sqlite libsodium libconfuse ldns
LIBRARIES_client := cjson

# Flags are looked up once, when a recipe first uses them: by then missing packages have been installed.
PKG_CONFIG  ?= pkg-config
DEPENDENCIES = CC='$(CC)' CPPFLAGS='$(subst ',,$(CPPFLAGS) $(CFLAGS))' LDFLAGS='$(subst ',,$(LDFLAGS))' PKG_CONFIG='$(PKG_CONFIG)' \
               PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' etc/dependencies.sh
flags = $(if $(filter undefined,$(origin found_$(1))),$(eval found_$(1) := $$(shell $$(DEPENDENCIES) $(2))))$(found_$(1))

CFLAGS_libraries = $(call flags,cflags,cflags $(LIBRARIES_shared) $(LIBRARIES_client) $(LIBRARIES_server) libcurl cmocka)
LIBS_shared  = $(call flags,shared,libs $(LIBRARIES_shared))
LIBS_server  = $(call flags,server,libs $(LIBRARIES_server)) -lm
LIBS_client  = $(call flags,client,libs $(LIBRARIES_client))
LIBS_cli     = $(call flags,cli,libs sqlite libsodium) -lm
LIBS_private = $(call flags,private,static-libs $(LIBRARIES_client) $(LIBRARIES_shared)) -pthread

ifeq ($(V),1)
Q :=
else
Q := @
endif
say = $(if $(Q),@echo "  $(1)")

# The files of folders and of their subfolders: $(call tree,FOLDERS,PATTERN).
tree = $(wildcard $(foreach folder,$(1),$(folder)/$(2) $(folder)/*/$(2) $(folder)/*/*/$(2)))

SRC_jute      := $(call tree,shared/zookeeper,*.c)
SRC_shared    := $(filter-out $(SRC_jute),$(call tree,shared,*.c))
SRC_base      := $(call tree,server/base,*.c)
SRC_paxos     := $(call tree,server/paxos,*.c)
SRC_namespace := $(call tree,server/namespace,*.c)
SRC_storage   := $(call tree,server/storage,*.c)
SRC_zookeeper := $(call tree,server/zookeeper,*.c)
SRC_network   := $(call tree,server/network,*.c)
SRC_watch     := $(call tree,server/watch,*.c)
SRC_auth      := $(call tree,server/auth,*.c)
SRC_worker    := $(call tree,server/worker,*.c)
SRC_executor  := $(call tree,server/executor,*.c)
SRC_member    := $(call tree,server/member,*.c)
SRC_config    := $(call tree,server/config,*.c)
SRC_gateway   := $(call tree,server/gateway,*.c)
SRC_daemon    := $(filter-out server/daemon/main.c,$(call tree,server/daemon,*.c))
SRC_client    := $(call tree,client/base client/session client/api client/recipes,*.c)
SRC_discovery := $(call tree,client/discovery,*.c)
SRC_binding   := $(call tree,client/binding,*.c)
SRC_json      := $(call tree,client/json,*.c)
SRC_cli       := $(filter-out client/cli/main.c,$(call tree,client/cli,*.c))
SRC_fakes     := $(wildcard tests/support/fake_*.c)
SRC_support   := $(filter-out $(SRC_fakes),$(wildcard tests/support/*.c))

LAYERS  := shared jute base paxos namespace storage zookeeper network watch auth worker executor member config \
           gateway daemon client discovery binding json cli fakes support
objects  = $(patsubst %.c,$(B)/obj/%.o,$(1))
archive  = $(B)/lib/$(1).a
archives = $(foreach layer,$(1),$(call archive,$(layer)))
group    = -Wl,--start-group $(1) -Wl,--end-group

SERVER_LAYERS := daemon config member executor worker auth watch network zookeeper storage namespace paxos base jute shared

.PHONY: all
all: programs libraries ## build synodd, synod and libsynod into build/release

.PHONY: programs libraries shared-library
programs: $(B)/synodd $(B)/synod ## only the two programs
PUBLIC_HEADERS := client/synod.h client/discovery.h client/synod.hpp $(wildcard client/cpp/*.hpp)
CMAKE_FILES    := synod-config.cmake synod-config-version.cmake
libraries: $(B)/libsynod.a $(B)/libsynod.so $(B)/synod.pc $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%) \
           $(CMAKE_FILES:%=$(B)/cmake/%) $(B)/man/libsynod.3 ## only the library
shared-library: $(B)/libsynod.so ## only libsynod.so

# ---- dependencies ----
#
# Libraries and DEBIAN_PACKAGE=PROGRAM, as etc/dependencies.sh describes.  DEPS=no skips the check, and
# DEPS=check names what is missing without installing it.

NEEDS_library := $(if $(findstring clang,$(CC)),clang,gcc)=$(firstword $(filter-out ccache,$(CC))) \
                 libc $(LIBRARIES_shared) $(LIBRARIES_client) libcurl
is_library    := $(if $(MAKECMDGOALS),$(if $(filter-out libraries shared-library install-library wheel,$(MAKECMDGOALS)),,yes))
NEEDS_build   := $(NEEDS_library) $(if $(is_library),,$(LIBRARIES_server))
NEEDS_test    := cmocka libuv g++=g++ iproute2=ip zsh=zsh abigail-tools=abidiff python3=python3 valgrind=valgrind \
                 ldnsutils=drill curl=curl python3-consul=python:consul \
                 python3-grpcio=python:grpc bind9-dnsutils=dig jq=jq sqlite3=sqlite3 \
                 zookeeper=/usr/share/zookeeper/bin/zkServer.sh python3-kazoo=python:kazoo \
                 python3-pytest=python:pytest gunicorn=python:gunicorn python3-venv=python:ensurepip nodejs=node
NEEDS_fuzz    := clang=clang libclang-rt-dev=clang:libclang_rt.fuzzer
NEEDS_patroni := patroni=patroni postgresql=pg_createcluster python3-psycopg2=python:psycopg2
ZOOKEEPER_C   := libzookeeper-mt-dev=file:/usr/include/zookeeper/zookeeper.h
NEEDS_clients := $(NEEDS_patroni) $(ZOOKEEPER_C) default-jdk-headless=javac npm=npm \
                 libcurator-recipes-java=file:/usr/share/java/curator-recipes.jar \
                 libcurator-discovery-java=file:/usr/share/java/curator-x-discovery.jar \
                 clickhouse-common=file:/var/lib/dpkg/info/clickhouse-common.list
NEEDS_pc      := pkg-config=pkg-config
NEEDS_wheel   := python3=python3
NEEDS_install := git=git mypy=mypy python3-pip=python:pip systemd=systemd-analyze procps=pgrep openssl=openssl \
                 ca-certificates=file:/usr/sbin/update-ca-certificates
NEEDS_package := dpkg-dev=dpkg-shlibdeps
NEEDS_image   := busybox=busybox libcurl4=file:/usr/share/doc/libcurl4/copyright \
                 ca-certificates=file:/usr/sbin/update-ca-certificates
NEEDS_containers := python3-dnslib=python:dnslib python3-yaml=python:yaml socat=socat procps=pgrep openssl=openssl
NEEDS_lintian := lintian=lintian
NEEDS_lint    := clang-format=clang-format shellcheck=shellcheck mandoc=mandoc clang-tidy=clang-tidy \
                 flake8=flake8 mypy=mypy $(ZOOKEEPER_C)

define dependency_rule
.PHONY: deps-$(1)
deps-$(1): $(2)
ifneq ($(DEPS),no)
	+@$$(DEPENDENCIES) $(if $(filter check,$(DEPS)),check,require) $$(NEEDS_$(1))
endif
	@:
endef
$(eval $(call dependency_rule,build,))
$(eval $(call dependency_rule,test,deps-build))
$(eval $(call dependency_rule,patroni,deps-test))
$(eval $(call dependency_rule,clients,deps-test))
$(eval $(call dependency_rule,pc,deps-test))
$(eval $(call dependency_rule,wheel,deps-build))
$(eval $(call dependency_rule,install,deps-pc))
$(eval $(call dependency_rule,package,deps-pc))
$(eval $(call dependency_rule,lintian,deps-package))
$(eval $(call dependency_rule,image,deps-build))
$(eval $(call dependency_rule,containers,deps-test))
$(eval $(call dependency_rule,fuzz,deps-test))
$(eval $(call dependency_rule,lint,deps-test))

.PHONY: deps
deps: deps-test ## install the Debian packages needed to build and test (as root)

# ---- objects, programs, libraries ----

# A source that is gone must also leave its archive: each remembers what it was made of.
define layer_rule
$(B)/lib/$(1).a: $$(call objects,$$(SRC_$(1))) | deps-build
	@mkdir -p $$(@D)
	$$(Q)rm -f $$@ && ar rcsD $$@ $$(filter %.o,$$^) && echo $$(SRC_$(1)) >$$(@D)/$(1).list
ifneq ($$(strip $$(file <$(B)/lib/$(1).list)),$$(strip $$(SRC_$(1))))
$(B)/lib/$(1).a: always
endif
endef
$(foreach layer,$(LAYERS),$(eval $(call layer_rule,$(layer))))

$(B)/obj/%.o: %.c | deps-build
	@mkdir -p $(@D)
	$(call say,CC   $<)
	$(Q)$(CC) $(REAL_CPPFLAGS) $(REAL_CFLAGS) -MMD -MP -c -o $@ $<

$(B)/obj/server/daemon/main.o: Makefile # which has the version
$(B)/obj/server/gateway/rest/console.o: $(call tree,server/gateway/rest/console,*.*)
$(B)/obj/server/gateway/rest/openapi.o: docs/openapi.json
$(B)/obj/client/cli/completion.o: $(wildcard etc/completions/*)

# The schema becomes C strings, so that it reads as SQL.
SCHEMA := $(patsubst server/namespace/sql/%,$(B)/gen/%.h,$(wildcard server/namespace/sql/schema*.sql))
$(SCHEMA): $(B)/gen/%.sql.h: server/namespace/sql/%.sql
	@mkdir -p $(@D)
	$(Q)sed -e 's/\\/\\\\/g' -e 's/"/\\"/g' -e 's/^/"/' -e 's/$$/\\n"/' $< >$@
$(call objects,$(SRC_namespace)): $(SCHEMA)
$(call objects,$(SRC_namespace)): REAL_CPPFLAGS += -I$(B)/gen

# Only these files of the namespace see what differs between members: server/namespace/local.h.
NAMESPACE_LOCAL := deferred/% history/% sql/% acl/past acl/table acl/view change cut level meter namespace node row op/undo \
                   access/rule_changes kv/op_kv_read kv/results op/op_list_series op/op_log
$(call objects,$(filter-out $(NAMESPACE_LOCAL:%=server/namespace/%.c),$(SRC_namespace))): REAL_CPPFLAGS += -DREPLICATED_STATE_ONLY

# What speaks other protocols is a client of its member: it has the library, whose own names are hidden.
$(B)/synodd $(B)/synodd-crashing: $(B)/obj/server/daemon/main.o $(call archives,$(SERVER_LAYERS) gateway json) $(B)/obj/libsynod-server.o
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_server) $(LIBS_client) $(LIBS_shared)

# For tests only: a server in which certain writes crash.
$(B)/synodd-crashing: $(B)/obj/tests/crash/injected.o
$(B)/synodd-crashing: private REAL_LDFLAGS += -Wl,--wrap=op_put
system suite-build: $(B)/synodd-crashing

# The same code as libsynod.a, in which the gateways also see client/local.h and the service records.
SERVER_VISIBLE := !*.c handle_open_local handle_call lease_renew_call lease_grant_call watch_open_at record_* check_kind_* \
                  check_definition_* check_node_name check_result* instance_record_* instance_update instance_register_from \
                  instance_default_id filter_copy http_url_parse http_status_health http_transfer_* libcurl libcurl_load
$(B)/obj/libsynod-server.o: $(B)/libsynod.a Makefile
	$(Q)objcopy --wildcard $(SERVER_VISIBLE:%='--globalize-symbol=%') $(B)/obj/libsynod.o $@

# Backups are checked by what members check their databases with.
$(B)/synod: $(B)/obj/client/cli/main.o $(call archives,cli json discovery client storage namespace paxos base jute shared)
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_client) $(LIBS_cli) $(LIBS_shared)

# One object in which only what the public headers declare is visible: our internal names cannot meet those of
# the program that links it.
$(B)/libsynod.a: $(call objects,$(SRC_client) $(SRC_discovery) $(SRC_shared))
	$(call say,AR   $@)
	@mkdir -p $(B)/obj
	$(Q)ld -r -o $(B)/obj/libsynod.o $^
	$(Q)objcopy --localize-hidden $(B)/obj/libsynod.o
	$(Q)rm -f $@ && ar rcsD $@ $(B)/obj/libsynod.o

$(B)/libsynod.so: $(B)/libsynod.so.$(SOVERSION)
	$(Q)ln -sf $(<F) $@
# Only the shared library has client/binding, which the Python package calls.  It is not a public interface.
# Calls between its own functions must not reach another libsynod in the same process, hence -Bsymbolic-functions.
$(B)/libsynod.so.$(SOVERSION): $(call objects,$(SRC_client) $(SRC_discovery) $(SRC_binding) $(SRC_shared)) \
                              client/libsynod.map
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -shared -Wl,-soname,$(@F) -Wl,--version-script=client/libsynod.map -o $@ \
		-Wl,-Bsymbolic-functions $(filter %.o,$^) $(LIBS_client) $(LIBS_shared)

# What programs compiled today rely on: the types of all functions, as the public headers have them.
# tests/system/library/abi.sh compares every build with client/libsynod.abi.
$(B)/abi/interface.so: $(B)/libsynod.so.$(SOVERSION) $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%)
	@mkdir -p $(@D)
	$(Q){ echo '#include <synod/discovery.h>'; nm -D --defined-only $< | \
		sed -n '/ synod_binding_/d; s/.* T \(synod_[a-z_]*\).*/__typeof__(\1) *interface_of_\1;/p'; } >$(@:.so=.c)
	$(Q)cd $(@D) && cc -g -shared -fPIC -I../include -o interface.so interface.c
.PHONY: abi
abi: deps-test $(B)/abi/interface.so ## regenerate client/libsynod.abi after an intended change to the interface
	$(Q)abidw --no-show-locs --no-corpus-path --no-comp-dir-path --out-file client/libsynod.abi $(B)/abi/interface.so

$(B)/include/synod/%: client/%
	@mkdir -p $(@D)
	$(Q)cp $< $@

# A page for each part of the headers, and one that leads there for each function.
$(B)/man/libsynod.3: etc/man/pages.sh etc/man/pages.awk client/synod.h client/discovery.h
	$(Q)etc/man/pages.sh $(@D)

# Written anew each time, because the directories can change from one call to the next.
.PHONY: always
$(B)/synod.pc: etc/synod.pc.in always | deps-build
	@mkdir -p $(@D)
	$(Q)sed -e 's|@PREFIX@|$(PREFIX)|' -e 's|@LIBDIR@|$(LIBDIR)|' -e 's|@INCLUDEDIR@|$(INCLUDEDIR)|' \
	    -e 's|@LIBS_PRIVATE@|$(LIBS_private)|' \
	    -e 's|@VERSION@|$(VERSION)|' -e 's|@RPATH@|$(if $(RPATH), $(RPATH))|' $< >$@

$(B)/cmake/%.cmake: etc/cmake/%.cmake.in always | deps-build
	@mkdir -p $(@D)
	$(Q)sed -e 's|@VERSION@|$(VERSION)|g' -e 's|@SOVERSION@|$(SOVERSION)|' -e 's|@LIBS_PRIVATE@|$(LIBS_private)|' \
	    -e "s|@INCLUDEDIR_FROM_LIBDIR@|$$(realpath -ms --relative-to=$(LIBDIR) $(INCLUDEDIR))|" $< >$@

# The examples see what an application sees: the public headers and the library.
EXAMPLES := $(patsubst examples/%.c,$(B)/examples/%,$(wildcard examples/*.c))
$(B)/examples/%: examples/%.c $(B)/libsynod.a $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%)
	@mkdir -p $(@D)
	$(call say,LD   $@)
	$(Q)$(CC) -I$(B)/include $(REAL_CFLAGS) $(REAL_LDFLAGS) -o $@ $< $(B)/libsynod.a $(LIBS_client) $(LIBS_shared)

# The cover for C++, as strict as its users may be.
CXX_EXAMPLES := $(patsubst examples/%.cc,$(B)/examples/%,$(wildcard examples/*.cc))
$(CXX_EXAMPLES): $(B)/examples/%: examples/%.cc $(B)/libsynod.a $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%) | deps-test
	@mkdir -p $(@D)
	$(call say,LD   $@)
	$(Q)$(CXX) -std=c++17 -Wall -Wextra $(if $(filter 1,$(WERROR)),-Werror) -isystem $(B)/include \
		$(FLAVOUR_CFLAGS_$(FLAVOUR)) $(REAL_LDFLAGS) -o $@ $< $(B)/libsynod.a $(LIBS_client) $(LIBS_shared)

.PHONY: examples
examples: $(EXAMPLES) $(CXX_EXAMPLES) ## build the example programs

# ---- tests ----
#
# tests/unit/LAYER/NAME.c is one program, linked with LAYER and what LAYER may include, and with
# tests/support; its fake_*.c are a world of their own, for the client and for whole members.

ARCHIVES_FOR_shared    := shared network zookeeper jute base fakes # the transport suite and the fake members use nng
ARCHIVES_FOR_base      := base shared
ARCHIVES_FOR_paxos     := paxos shared
ARCHIVES_FOR_storage   := storage namespace paxos base shared
ARCHIVES_FOR_namespace := $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_network   := network zookeeper jute $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_watch     := watch $(ARCHIVES_FOR_network) fakes
ARCHIVES_FOR_member    := client member executor worker auth $(ARCHIVES_FOR_watch)
ARCHIVES_FOR_zookeeper := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_auth      := $(ARCHIVES_FOR_member) # tests/support runs whole members
ARCHIVES_FOR_worker    := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_executor  := $(ARCHIVES_FOR_member)
ARCHIVES_FOR_config    := config jute $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_gateway   := gateway json discovery client $(ARCHIVES_FOR_storage)
ARCHIVES_FOR_client    := client $(ARCHIVES_FOR_shared)
ARCHIVES_FOR_discovery := discovery $(ARCHIVES_FOR_client)
ARCHIVES_FOR_binding   := binding $(ARCHIVES_FOR_discovery)
ARCHIVES_FOR_json      := json discovery client shared
ARCHIVES_FOR_cli       := cli json discovery client jute $(ARCHIVES_FOR_storage)

LIBS_test = $(call flags,test,libs cmocka) $(LIBS_client) $(LIBS_server) $(LIBS_shared)

UNIT_TESTS   := $(patsubst tests/unit/%.c,%,$(wildcard tests/unit/*/*.c))
STORIES      := $(wildcard tests/scenario/*.story)
SCENARIO     := $(if $(wildcard tests/scenario/*.c),$(B)/scenario)
FUZZ_TARGETS := $(patsubst tests/fuzz/%.c,%,$(filter-out tests/fuzz/replay.c,$(wildcard tests/fuzz/*.c)))
SYSTEM_TESTS := $(patsubst tests/system/%.c,%,$(wildcard tests/system/*/*.c))
# Scripts also run against the programs with ASan; the few that cannot report that they are skipped.
SCRIPT_TESTS := $(if $(filter release asan,$(FLAVOUR)),$(wildcard tests/system/*/*.sh))
ifeq ($(FLAVOUR),coverage)
SCRIPT_TESTS := $(filter-out $(addprefix tests/system/,library/abi.sh upgrade/released_state.sh library/symbols.sh library/valgrind.sh),$(wildcard tests/system/*/*.sh))
endif

$(call objects,$(wildcard tests/*/*.c tests/*/*/*.c)): | deps-test

define unit_rule
$(B)/unit/$(1): $(B)/obj/tests/unit/$(1).o $(call archives,$(ARCHIVES_FOR_$(patsubst %/,%,$(dir $(1)))) support)
	@mkdir -p $$(@D)
	$$(Q)$$(CC) $$(REAL_LDFLAGS) -o $$@ $$(call group,$$^) $$(LIBS_test)
endef
$(foreach test,$(UNIT_TESTS),$(eval $(call unit_rule,$(test))))

$(B)/scenario: $(call objects,$(wildcard tests/scenario/*.c)) $(call archives,paxos shared support)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_test)

$(B)/system/%: $(B)/obj/tests/system/%.o $(call archives,discovery client base shared support)
	@mkdir -p $(@D)
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_test)

# A fuzz target replays its saved inputs; in the flavour "fuzz" libFuzzer drives it.
FUZZ_DRIVER := $(if $(filter fuzz,$(FLAVOUR)),,$(B)/obj/tests/fuzz/replay.o)
$(B)/fuzz/%: $(B)/obj/tests/fuzz/%.o $(FUZZ_DRIVER) $(call archives,$(LAYERS))
	@mkdir -p $(@D)
	$(Q)$(CC) $(REAL_LDFLAGS) $(if $(filter fuzz,$(FLAVOUR)),-fsanitize=fuzzer) -o $@ $(call group,$^) $(LIBS_test)

.SECONDARY:

# make unit                    all unit tests
# make unit TESTS=paxos/ballot one of them
TESTS ?= $(UNIT_TESTS)
.PHONY: unit
unit: $(addprefix $(B)/unit/,$(TESTS)) ## run the unit tests, or TESTS="paxos/ballot ..."
	+$(Q)for test in $(TESTS); do echo "== $$test"; $(RUN_ENV) $(B)/unit/$$test || exit 1; done

.PHONY: scenario
scenario: $(SCENARIO) ## run the Paxos scenarios
	+$(Q)$(RUN_ENV) tests/run.sh $(if $(SCENARIO),scenario)

.PHONY: system
system: programs examples $(B)/abi/interface.so $(addprefix $(B)/system/,$(SYSTEM_TESTS)) ## run the tests of real processes
	+$(Q)$(RUN_ENV) tests/run.sh $(addprefix system/,$(SYSTEM_TESTS)) $(SCRIPT_TESTS)

# Everything of a flavour: build what can be built, run all of it, then report.
SUITE := $(addprefix unit/,$(UNIT_TESTS)) $(SCENARIO:$(B)/%=%) $(addprefix fuzz/,$(FUZZ_TARGETS)) \
         $(addprefix system/,$(SYSTEM_TESTS))
# ThreadSanitizer looks at threads, and many tests start none: those of these layers, but for a few.
ifeq ($(FLAVOUR),tsan)
THREADLESS := paxos namespace storage config watch auth worker executor member
THREADED   := $(patsubst tests/%.c,%,$(shell grep -l pthread_create $(wildcard tests/unit/*/*.c)))
SUITE      := $(filter-out $(THREADLESS:%=unit/%/%),$(filter unit/%,$(SUITE))) \
              $(filter $(THREADLESS:%=unit/%/%),$(THREADED)) $(filter system/%,$(SUITE))
endif
RUN_ENV = B=$(B) SYNOD_BIN=$(abspath $(B)) VERSION=$(VERSION) MAKE_PROGRAM="$(MAKE)" SHARED_LIBS="$(LIBS_shared)" \
          $(if $(wildcard tests/tsan.supp),TSAN_OPTIONS="suppressions=$(CURDIR)/tests/tsan.supp $$TSAN_OPTIONS") \
          $(if $(wildcard tests/lsan.supp),LSAN_OPTIONS="suppressions=$(CURDIR)/tests/lsan.supp print_suppressions=0 $$LSAN_OPTIONS")

.PHONY: suite-build
suite-build: programs libraries examples $(B)/abi/interface.so $(addprefix $(B)/,$(SUITE))

# ONLY="unit/storage/% tests/system/discovery/dns.sh" selects tests by name or pattern, and builds only what they need.
ALL_TESTS    = $(SUITE) $(if $(filter release,$(FLAVOUR)),tests/lint.sh) $(SCRIPT_TESTS)
CHOSEN_TESTS = $(if $(ONLY),$(or $(filter $(ONLY),$(ALL_TESTS)),$(error no test matches ONLY="$(ONLY)")),$(ALL_TESTS))
CHOSEN_BUILD = deps-test $(addprefix $(B)/,$(filter $(SUITE),$(CHOSEN_TESTS))) \
               $(if $(filter system/% tests/system/%,$(CHOSEN_TESTS)),programs) \
               $(if $(filter tests/system/%,$(CHOSEN_TESTS)),libraries examples $(B)/abi/interface.so) \
               $(if $(filter tests/system/storage/crash_loop%,$(CHOSEN_TESTS)),$(B)/synodd-crashing) \
               $(if $(filter tests/property/%,$(CHOSEN_TESTS)),$(B)/synod-property) \
               $(if $(filter tests/sim/%,$(CHOSEN_TESTS)),$(B)/synod-sim)

.PHONY: check
check: deps-test ## build and run every test, or ONLY="unit/storage/% tests/system/discovery/dns.sh"
	+$(Q)$(MAKE) -k $(if $(ONLY),$(CHOSEN_BUILD),suite-build) || built=no; \
	$(RUN_ENV) tests/run.sh $(CHOSEN_TESTS) && \
	{ [ "$$built" != no ] || { echo "not everything could be built: see above"; exit 1; }; }

# Remove $(NEWEST) to get versions that were released since it was created.
NEWEST       := $(abspath $(BUILD))/newest
NEWEST_TESTS := unit/storage/% unit/network/% unit/shared/tls% unit/shared/transport% unit/shared/pack \
                $(addprefix tests/system/,backup/backup.sh tls/certificate_authorities.sh storage/damage.sh storage/damage_alone.sh \
                tls/encryption.sh http/http_tls.sh backup/restore.sh tls/revocation.sh storage/snapshots.sh)
$(NEWEST)/prefix/complete:
	@command -v micromamba >/dev/null || { echo "micromamba is missing: it installs the libraries from conda-forge"; exit 1; }
	$(Q)rm -rf $(NEWEST)
	$(Q)micromamba create -y -q -p $(@D) --override-channels -c conda-forge libsqlite openssl nng msgpack-c
	$(Q)touch $@
.PHONY: check-newest
check-newest: deps-pc $(NEWEST)/prefix/complete ## run the storage and TLS tests with the newest libraries from conda-forge
	@cd $(NEWEST)/prefix/conda-meta && echo "testing with" $$(ls libsqlite-* openssl-* nng-* msgpack-c-* | sed 's/-[^-]*$$//')
	+$(Q)$(MAKE) BUILD=$(BUILD)/newest PKG_CONFIG_PATH=$(NEWEST)/prefix/lib/pkgconfig ONLY="$(or $(ONLY),$(NEWEST_TESTS))" \
		CPPFLAGS="$(CPPFLAGS) -isystem$(NEWEST)/prefix/include" \
		LDFLAGS="$(LDFLAGS) -L$(NEWEST)/prefix/lib -Wl,-rpath,$(NEWEST)/prefix/lib" check

# Patroni comes from Debian, and the other programs from conda-forge.  SERVERS=consul runs the control.
PROGRAMS       ?= patroni vault opentofu nomad traefik
SERVERS        ?= open secured
CONDA_PROGRAMS := $(filter-out patroni,$(PROGRAMS)) $(filter consul,$(SERVERS))
CONDA_PREFIXES := $(CONDA_PROGRAMS:%=$(abspath $(BUILD))/programs/%)
$(CONDA_PREFIXES:%=%/complete):
	@command -v micromamba >/dev/null || { echo "micromamba is missing: it installs $(notdir $(@D)) from conda-forge"; exit 1; }
	$(Q)rm -rf $(@D)
	$(Q)micromamba create -y -q -p $(@D) --override-channels -c conda-forge $(notdir $(@D))
	$(Q)touch $@
.PHONY: check-programs
check-programs: programs $(if $(filter patroni,$(PROGRAMS)),deps-patroni,deps-test) $(CONDA_PREFIXES:%=%/complete) ## run real Consul clients, or PROGRAMS="patroni vault" (as root)
	+$(Q)$(RUN_ENV) PATH="$(subst $() ,,$(CONDA_PREFIXES:%=%/bin:))$$PATH" tests/applications/all.sh "$(PROGRAMS)" "$(SERVERS)"

# CLIENTS=vault comes from conda-forge.  CLIENT_SERVERS=zookeeper runs the control.
CLIENTS        ?= kazoo c java curator node examples patroni clickhouse prometheus
CLIENT_SERVERS ?= synod
CLIENT_FILES   := $(abspath $(BUILD))/programs/zookeeper
VAULT_PREFIX   := $(abspath $(BUILD))/programs/vault
# Installing these two packages would start their servers, so they are only unpacked.
$(CLIENT_FILES)/complete: | deps-clients
	$(Q)rm -rf $(@D) && mkdir -p $(@D)
	$(Q)cd $(@D) && apt-get download -qq prometheus clickhouse-server && for deb in *.deb; do dpkg-deb -x $$deb . || exit; done
	$(Q)npm install --prefix $(@D) --no-audit --no-fund --ignore-scripts node-zookeeper-client@1.1.3
	$(Q)touch $@
.PHONY: check-zookeeper-clients
check-zookeeper-clients: programs deps-test $(CLIENT_FILES)/complete $(if $(filter vault,$(CLIENTS)),$(VAULT_PREFIX)/complete) ## run real ZooKeeper clients, or CLIENTS="kazoo curator" (as root)
	+$(Q)$(RUN_ENV) PATH="$(CLIENT_FILES)/usr/bin:$(CLIENT_FILES)/usr/sbin:$(VAULT_PREFIX)/bin:$$PATH" \
		NODE_PATH=$(CLIENT_FILES)/node_modules tests/applications/all.sh "$(CLIENTS)" "$(CLIENT_SERVERS)" tests/zookeeper/programs/run.sh

# Prometheus is only unpacked, because installing it would start it.
CONTAINER_TOOLS := $(abspath $(BUILD))/programs/containers
$(CONTAINER_TOOLS)/complete: | deps-containers
	@command -v micromamba >/dev/null || { echo "micromamba is missing: it installs Kubernetes from conda-forge"; exit 1; }
	$(Q)rm -rf $(@D)
	$(Q)micromamba create -y -q -p $(@D) --override-channels -c conda-forge \
		kubernetes-server=1.34 kubernetes-client=1.34 etcd docker-compose=5
	$(Q)cd $(@D) && apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb .
	$(Q)touch $@
.PHONY: check-containers
check-containers: deps-containers image-root $(CONTAINER_TOOLS)/complete ## test the image, the Compose file and the Kubernetes manifests (as root)
	+$(Q)$(RUN_ENV) PATH="$(CONTAINER_TOOLS)/bin:$(CONTAINER_TOOLS)/usr/bin:$$PATH" tests/containers/run.sh

# Members that are killed keep their counters: see tests/coverage/survivor.c.
ifeq ($(FLAVOUR),coverage)
$(B)/synodd: $(B)/obj/tests/coverage/survivor.o
$(B)/obj/tests/%.o: FLAVOUR_CFLAGS_coverage := -Og -g
endif
COVERAGE := $(abspath $(BUILD))/coverage
.PHONY: coverage coverage-report
coverage: ## run the tests, or ONLY="...", and report line coverage per folder
	$(Q)mkdir -p $(COVERAGE) && find $(COVERAGE) -name '*.gcda' -delete
	+$(Q)GCOV_ERROR_FILE=$(COVERAGE)/gcov.log $(MAKE) FLAVOUR=coverage check; status=$$?; \
	python3 tests/coverage/report.py $(COVERAGE)/obj $(FOLDER) && exit $$status
coverage-report: ## report the last run again; FOLDER=server/storage lists its uncovered lines
	$(Q)python3 tests/coverage/report.py $(COVERAGE)/obj $(FOLDER)

.PHONY: asan tsan
asan: ## run the tests under AddressSanitizer and UndefinedBehaviorSanitizer
	+$(Q)$(MAKE) FLAVOUR=asan check
tsan: ## run the tests under ThreadSanitizer
	+$(Q)$(MAKE) FLAVOUR=tsan check

# New inputs are gathered in build/fuzz/corpus; what is worth keeping moves to tests/fuzz/corpus.
# A seed other than 0 makes the search the same each time.
FUZZ_SECONDS ?= 60
FUZZ_SEED    ?= 0
.PHONY: fuzz fuzz-run
fuzz: deps-fuzz ## fuzz each parser for FUZZ_SECONDS
	+$(Q)$(MAKE) FLAVOUR=fuzz CC=clang fuzz-run
fuzz-run: $(addprefix fuzz-run/,$(FUZZ_TARGETS))
.PHONY: $(addprefix fuzz-run/,$(FUZZ_TARGETS))
$(addprefix fuzz-run/,$(FUZZ_TARGETS)): fuzz-run/%: $(B)/fuzz/%
	$(Q)echo "== fuzz/$* for $(FUZZ_SECONDS) s"; \
	mkdir -p $(B)/corpus/$* $(B)/log; \
	$< -seed=$(FUZZ_SEED) -max_total_time=$(FUZZ_SECONDS) -timeout=10 -rss_limit_mb=1024 -max_len=65536 \
		-artifact_prefix=$(B)/log/$*- $(B)/corpus/$* $(wildcard tests/fuzz/corpus/$*) \
		>$(B)/log/$*.log 2>&1 || { tail -n 60 $(B)/log/$*.log; exit 1; }; \
	grep -ao 'Done [0-9]* runs.*' $(B)/log/$*.log

.PHONY: demo
demo: programs ## start three members, kill the leader, and show that no write is lost
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash examples/demo.sh

.PHONY: bench
bench: programs ## measure three members on loopback (BENCH_SECONDS, BENCH_RUNS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/run.sh
.PHONY: bench-gateways
bench-gateways: programs ## measure HTTP and DNS of a member (BENCH_SECONDS, BENCH_RUNS, BENCH_PARTS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/gateways.sh
.PHONY: bench-catalog
bench-catalog: programs ## measure catalog and DNS requests with 100,000 instances (BENCH_INSTANCES)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/catalog.sh
.PHONY: bench-checks
bench-checks: programs ## measure the cost of 10,000 health checks (BENCH_CHECKS, BENCH_SECONDS, BENCH_RUNS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/checks.sh
.PHONY: bench-security
bench-security: programs ## measure the cost of TLS, access rules and quotas (BENCH_SECONDS, BENCH_RUNS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/security.sh
.PHONY: bench-peers
bench-peers: programs ## compare Synod with ZooKeeper and etcd (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP, BENCH_NODES)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/peers.sh
.PHONY: bench-zookeeper
bench-zookeeper: programs ## compare the ZooKeeper port with ZooKeeper (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/zookeeper.sh
.PHONY: bench-python
bench-python: deps-test programs shared-library ## compare the Python package with kazoo (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/python.sh
.PHONY: bench-wide-area
bench-wide-area: programs ## measure writes between distant members (BENCH_ROUND_TRIP_MS, BENCH_SECONDS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/wide_area.sh
.PHONY: bench-sessions
bench-sessions: programs shared-library ## measure idle sessions, and their survival of a failover (BENCH_SESSIONS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/sessions.sh
.PHONY: bench-compare
bench-compare: programs ## compare this build with the programs in BASELINE=DIR (BENCH_SECONDS, BENCH_RUNS)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/compare.sh "$(BASELINE)"
.PHONY: bench-replay
bench-replay: programs ## measure small requests while a member catches up on large values (REPLAY_MB)
	+$(Q)SYNOD_BIN=$(abspath $(B)) bash tests/bench/replay.sh

# ---- quality ----

SOURCES = $(shell find shared server client examples tests -name '*.[ch]')

.PHONY: format
format: deps-lint ## format all C sources
	clang-format -i $(SOURCES)

.PHONY: lint
lint: analyze ## check includes, formatting, scripts and man pages, and run the static analysis
	+$(Q)VERSION=$(VERSION) tests/lint.sh

.PHONY: analyze
analyze: deps-lint $(SCHEMA) $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%) ## clang-tidy, flake8 and mypy; FILES="..." for some files only
	+$(Q)ANALYZE_FLAGS='-std=c11 -I$(B)/gen -I$(B)/include $(subst ',,$(REAL_CPPFLAGS))' tests/analyze.sh $(FILES)

# ---- installation ----

MAN_PAGES := $(wildcard etc/man/*.[1358])
INSTALLED_EXAMPLES := $(filter-out %.pyc,$(call tree,examples,*.*))
# Subfolders first, for rmdir.
EXAMPLE_FOLDERS    := $(sort $(dir $(filter $(wildcard examples/*/*/*),$(INSTALLED_EXAMPLES)))) $(wildcard examples/*/)
PYTHON_FILES       := $(patsubst client/python/%,%,$(call tree,client/python/synod,*.py)) synod/py.typed
DOCUMENTS  := $(call tree,docs,*.*)
MONITORING := etc/grafana/synod.json etc/prometheus/synod.rules.yml
UNITS      := synodd.service synod-backup.service synod-backup.timer
FILL_PATHS  = sed -e 's|@BINDIR@|$(BINDIR)|' -e 's|@SBINDIR@|$(SBINDIR)|' -e 's|@SYSCONFDIR@|$(SYSCONFDIR)|' \
                  -e 's|@DOCDIR@|$(DOCDIR)|' -e 's|@USERSDIR@|$(USERSDIR)|'

# Also what an earlier version installed, which was the single file synod.py, and what Python has compiled.
REMOVE_PYTHON = rm -rf $(addprefix $(DESTDIR)$(PYTHONDIR)/,synod synod.py __pycache__/synod.*.pyc)

.PHONY: install-library
install-library: libraries ## install only the library, its headers and its man pages
	install -d $(DESTDIR)$(LIBDIR)/pkgconfig $(DESTDIR)$(LIBDIR)/cmake/synod $(DESTDIR)$(INCLUDEDIR)/synod/cpp
	install -m 644 $(B)/libsynod.a $(DESTDIR)$(LIBDIR)/libsynod.a
	install -m 755 $(B)/libsynod.so.$(SOVERSION) $(DESTDIR)$(LIBDIR)/libsynod.so.$(VERSION)
	ln -sf libsynod.so.$(VERSION) $(DESTDIR)$(LIBDIR)/libsynod.so.$(SOVERSION)
	ln -sf libsynod.so.$(SOVERSION) $(DESTDIR)$(LIBDIR)/libsynod.so
	install -m 644 $(B)/synod.pc $(DESTDIR)$(LIBDIR)/pkgconfig/synod.pc
	install -m 644 $(CMAKE_FILES:%=$(B)/cmake/%) $(DESTDIR)$(LIBDIR)/cmake/synod
	install -m 644 $(filter-out client/cpp/%,$(PUBLIC_HEADERS)) $(DESTDIR)$(INCLUDEDIR)/synod
	install -m 644 $(filter client/cpp/%,$(PUBLIC_HEADERS)) $(DESTDIR)$(INCLUDEDIR)/synod/cpp
	install -d $(DESTDIR)$(MANDIR)/man3
	install -m 644 $(B)/man/*.3 $(DESTDIR)$(MANDIR)/man3
	if [ -z "$(DESTDIR)" ] && [ -n "$(SYSTEM_LIBDIR)" ] && [ "$$(id -u)" = 0 ]; then \
		PATH="$$PATH:/sbin:/usr/sbin" ldconfig; fi

.PHONY: install
install: all install-library ## install under PREFIX (and DESTDIR)
	install -d $(DESTDIR)$(BINDIR) $(DESTDIR)$(SBINDIR) $(DESTDIR)$(UNITDIR) $(DESTDIR)$(SYSCONFDIR)
	install -m 755 $(B)/synodd $(DESTDIR)$(SBINDIR)/synodd
	install -m 755 $(B)/synod $(DESTDIR)$(BINDIR)/synod
	$(REMOVE_PYTHON)
	for file in $(PYTHON_FILES); do install -D -m 644 client/python/$$file $(DESTDIR)$(PYTHONDIR)/$$file || exit 1; done
	install -d $(DESTDIR)$(PYTHONDIR)/synod/_native
	ln -s $(LIBDIR)/libsynod.so.$(VERSION) $(DESTDIR)$(PYTHONDIR)/synod/_native/libsynod.so.$(SOVERSION)
	for unit in $(UNITS); do $(FILL_PATHS) etc/systemd/$$unit >$(DESTDIR)$(UNITDIR)/$$unit && \
		chmod 644 $(DESTDIR)$(UNITDIR)/$$unit || exit 1; done
	$(FILL_PATHS) etc/systemd/synodd-setup.sh >$(DESTDIR)$(SBINDIR)/synodd-setup
	chmod 755 $(DESTDIR)$(SBINDIR)/synodd-setup
	install -D -m 644 etc/systemd/synod.sysusers $(DESTDIR)$(USERSDIR)/synod.conf
	if [ -z "$(DESTDIR)" ] && [ "$$(id -u)" = 0 ] && [ -d /run/systemd/system ] && \
		[ -n "$(filter /usr /usr/local,$(PREFIX))" ]; then systemd-sysusers $(USERSDIR)/synod.conf; fi
	for page in $(MAN_PAGES); do \
		section=$${page##*.}; install -D -m 644 $$page $(DESTDIR)$(MANDIR)/man$$section/$${page##*/} || exit 1; \
	done
	if [ -e etc/completions/synod.bash ]; then install -D -m 644 etc/completions/synod.bash \
		$(DESTDIR)$(DATADIR)/bash-completion/completions/synod; fi
	if [ -e etc/completions/_synod ]; then install -D -m 644 etc/completions/_synod \
		$(DESTDIR)$(DATADIR)/zsh/site-functions/_synod; fi
	install -D -m 644 etc/completions/synod.fish $(DESTDIR)$(DATADIR)/fish/vendor_completions.d/synod.fish
	for file in $(INSTALLED_EXAMPLES); do install -D -m 644 $$file $(DESTDIR)$(DOCDIR)/$$file || exit 1; done
	for file in $(DOCUMENTS:docs/%=%); do install -D -m 644 docs/$$file $(DESTDIR)$(DOCDIR)/$$file || exit 1; done
	install -d $(DESTDIR)$(DOCDIR)/monitoring
	install -m 644 $(MONITORING) $(DESTDIR)$(DOCDIR)/monitoring
	if [ ! -e $(DESTDIR)$(SYSCONFDIR)/synod.conf ]; then \
		install -m 644 etc/synod.conf $(DESTDIR)$(SYSCONFDIR)/synod.conf; \
	elif ! cmp -s etc/synod.conf $(DESTDIR)$(SYSCONFDIR)/synod.conf; then \
		install -m 644 etc/synod.conf $(DESTDIR)$(SYSCONFDIR)/synod.conf.new; \
		echo "kept $(DESTDIR)$(SYSCONFDIR)/synod.conf; the new default is in synod.conf.new"; \
	fi

.PHONY: uninstall
uninstall: $(B)/man/libsynod.3 ## remove the installed files, except configuration and data
	rm -f $(DESTDIR)$(SBINDIR)/synodd $(DESTDIR)$(BINDIR)/synod $(DESTDIR)$(LIBDIR)/libsynod.a \
		$(DESTDIR)$(LIBDIR)/libsynod.so $(DESTDIR)$(LIBDIR)/libsynod.so.$(SOVERSION) \
		$(DESTDIR)$(LIBDIR)/libsynod.so.$(VERSION) $(DESTDIR)$(LIBDIR)/pkgconfig/synod.pc \
		$(PUBLIC_HEADERS:client/%=$(DESTDIR)$(INCLUDEDIR)/synod/%) $(UNITS:%=$(DESTDIR)$(UNITDIR)/%) \
		$(DESTDIR)$(SBINDIR)/synodd-setup $(DESTDIR)$(USERSDIR)/synod.conf \
		$(DESTDIR)$(DATADIR)/bash-completion/completions/synod \
		$(DESTDIR)$(DATADIR)/zsh/site-functions/_synod \
		$(DESTDIR)$(DATADIR)/fish/vendor_completions.d/synod.fish $(DESTDIR)$(SYSCONFDIR)/synod.conf.new \
		$(DOCUMENTS:docs/%=$(DESTDIR)$(DOCDIR)/%)
	$(REMOVE_PYTHON)
	for page in $(MAN_PAGES) $(B)/man/*.3; do rm -f $(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/}; done
	rm -f $(INSTALLED_EXAMPLES:examples/%=$(DESTDIR)$(DOCDIR)/examples/%)
	rm -f $(addprefix $(DESTDIR)$(DOCDIR)/monitoring/,$(notdir $(MONITORING)))
	rm -f $(CMAKE_FILES:%=$(DESTDIR)$(LIBDIR)/cmake/synod/%)
	-rmdir $(DESTDIR)$(LIBDIR)/cmake/synod $(DESTDIR)$(INCLUDEDIR)/synod/cpp 2>/dev/null
	-rmdir $(DESTDIR)$(INCLUDEDIR)/synod $(addprefix $(DESTDIR)$(DOCDIR)/,$(EXAMPLE_FOLDERS) examples $(patsubst docs/%,%,$(wildcard docs/*/))) \
		$(DESTDIR)$(DOCDIR)/monitoring $(DESTDIR)$(DOCDIR) 2>/dev/null

# What `make install` puts into its places, divided into packages.
MULTIARCH = $(shell dpkg-architecture -qDEB_HOST_MULTIARCH)
.PHONY: package
package: deps-package all ## Debian packages of server, tools, library and headers in build/package
	$(Q)rm -rf $(BUILD)/package && mkdir -p $(BUILD)/package
	+$(Q)$(MAKE) install PREFIX=/usr SYSCONFDIR=/etc LIBDIR=/usr/lib/$(MULTIARCH) UNITDIR=/lib/systemd/system \
		DESTDIR=$(abspath $(BUILD))/package/root >$(BUILD)/package/install.log
	$(Q)etc/debian/build.sh $(abspath $(BUILD))/package/root $(abspath $(BUILD))/package $(VERSION) $(SOVERSION)
	$(Q)rm -rf $(BUILD)/package/root

.PHONY: lintian
lintian: deps-lintian package ## check the Debian packages against Debian's policy
	lintian --fail-on error,warning $(BUILD)/package/*.deb

.PHONY: image-root
image-root: deps-image programs ## the file system of the container image in build/release/image-root
	$(Q)rm -rf $(B)/image-root
	$(Q)etc/container/image-root.sh $(B) $(B)/image-root

.PHONY: wheel
wheel: deps-wheel shared-library ## wheel and sdist of the Python package in build/wheel
	$(Q)rm -rf $(BUILD)/wheel
	$(Q)SYNOD_LIBRARY=$(abspath $(B))/libsynod.so.$(SOVERSION) python3 -B client/python/build_backend/synod_build.py $(BUILD)/wheel

.PHONY: installcheck
installcheck: deps-install all ## install into a temporary directory, then build and run an example
	+$(Q)MAKE_PROGRAM="$(MAKE)" CC="$(CC)" BUILD="$(abspath $(BUILD))" bash tests/installcheck.sh

# ---- the rest ----

.PHONY: dist
dist: ## build/synod-VERSION.tar.gz from the last commit
	@mkdir -p $(BUILD)
	git archive --format=tar.gz --prefix=synod-$(VERSION)/ -o $(BUILD)/synod-$(VERSION).tar.gz HEAD

.PHONY: clean
clean: ## remove everything that was built
	rm -rf $(BUILD)

.PHONY: help
help: ## list the targets
	@echo "usage: make [TARGET] [FLAVOUR=release|asan|tsan] [V=1] [WERROR=1] [CFLAGS=...]"
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)$$/\1\t\2/p' $(filter-out %.d,$(MAKEFILE_LIST)) | while IFS="$$(printf '\t')" read -r name text; do \
		printf '  %-16s %s\n' "$$name" "$$text"; done

-include tests/bench/commands.mk
-include tests/property/rules.mk
-include tests/sim/rules.mk
-include tests/sim/exhaustive/exhaustive.mk
-include $(shell find $(B) -type f -name '*.d' 2>/dev/null)
