# Finds the libraries, and installs missing libraries and tools.

# tests/lint.sh lists the files that may use each library.
LIBRARIES_shared := msgpack-c xxhash libssl libcrypto
LIBRARIES_server := nng sqlite libsodium libconfuse ldns libsasl2 gssapi krb5 unistring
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
LIBS_cli     = $(call flags,cli,libs sqlite libsodium libsasl2 unistring) -lm
LIBS_private = $(call flags,private,static-libs $(LIBRARIES_client) $(LIBRARIES_shared)) -pthread

# The target deps-NAME provides NEEDS_NAME: libraries and DEBIAN_PACKAGE=PROGRAM, as etc/dependencies.sh describes.
# DEPS=no skips the check, and DEPS=check names what is missing without installing it.
# Prerequisites inherit NEEDED, so the first of them installs or reports everything at once.
#
#     $(eval $(call dependency_rule,NAME,PREREQUISITES))
NEEDED :=
define dependency_rule
.PHONY: deps-$(1)
deps-$(1): NEEDED += $$(NEEDS_$(1))
deps-$(1): $(2)
ifneq ($(DEPS),no)
	+@$$(DEPENDENCIES) $(if $(filter check,$(DEPS)),check,require) $$(sort $$(NEEDED))
endif
	@:
endef

NEEDS_library := $(if $(findstring clang,$(CC)),clang,gcc)=$(firstword $(filter-out ccache,$(CC))) \
                 libc $(LIBRARIES_shared) $(LIBRARIES_client) libcurl
is_library    := $(if $(MAKECMDGOALS),$(if $(filter-out libraries shared-library install-library wheel,$(MAKECMDGOALS)),,yes))
NEEDS_build   := $(NEEDS_library) $(if $(is_library),,$(LIBRARIES_server))
$(eval $(call dependency_rule,build,))

# Cyrus SASL loads its mechanisms at run time.
SASL_PLUGINS := $(foreach name,libsasl2-modules libsasl2-modules-gssapi-mit,$(name)=file:/usr/share/doc/$(name)/copyright)

NEEDS_demo := python3=python3 curl=curl
$(eval $(call dependency_rule,demo,deps-build))
