# arm64 under qemu-user, on a Debian host.  Remove $(ARM64)/root to get newer libraries.

##@ Test the packaging

ARM64          := $(abspath $(BUILD))/arm64
ARM64_PACKAGES  = $(shell etc/dependencies.sh packages libc libcurl cmocka $(LIBRARIES_shared) $(LIBRARIES_client) $(LIBRARIES_server))
ARM64_TESTS     = $(filter $(or $(ONLY),%),tests/packaging/arm64/mixed.sh $(filter-out %.sh,$(IN_PROCESS)))
ARM64_PC        = $(ARM64)/root/usr/lib/aarch64-linux-gnu/pkgconfig:$(ARM64)/root/usr/share/pkgconfig

# Debian 12's cross compiler lacks C23, so it provides only the linker and the runtime.
NEEDS_arm64 := clang-22=clang-22 gcc-aarch64-linux-gnu=aarch64-linux-gnu-gcc qemu-user=qemu-aarch64 pkg-config=pkg-config \
               libc6-dev-arm64-cross=file:/usr/aarch64-linux-gnu/include/stdio.h
$(eval $(call dependency_rule,arm64,deps-test))

$(ARM64)/root/complete:
	$(Q)tests/packaging/arm64/sysroot.sh $(@D) $(ARM64_PACKAGES)
	$(Q)touch $@

.PHONY: check-arm64
check-arm64: deps-arm64 all $(ARM64)/root/complete ## cross-build for arm64; run the unit tests and a mixed ensemble under qemu-user
	$(if $(ARM64_TESTS),,$(error no test matches ONLY=$(ONLY)))
	+$(Q)PKG_CONFIG_SYSROOT_DIR=$(ARM64)/root PKG_CONFIG_LIBDIR=$(ARM64_PC) $(MAKE) BUILD=$(ARM64) FLAVOUR=release DEPS=no \
		CC='clang-22 --target=aarch64-linux-gnu --sysroot=$(ARM64)/root' PKG_CONFIG_PATH= $(if $(Q),-s) \
		all $(addprefix $(ARM64)/release/,$(filter-out %.sh,$(ARM64_TESTS)))
	+$(Q)$(RUN_ENV) B=$(ARM64)/release TEST_EMULATOR=qemu-aarch64 QEMU_LD_PREFIX=$(ARM64)/root QEMU_CPU=neoverse-n1 \
		TEST_TIMEOUT_S=$${TEST_TIMEOUT_S:-1800} tests/run.sh $(ARM64_TESTS)
