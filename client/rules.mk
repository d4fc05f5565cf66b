# libsynod and its public headers.

PUBLIC_HEADERS := client/synod.h client/discovery.h client/synod.hpp $(wildcard client/cpp/*.hpp)
SRC_library    := $(filter-out shared/protocol/mistakes.c,$(foreach layer,$(LIBRARY_LAYERS) shared,$(SRC_$(layer))))

.PHONY: libraries shared-library
libraries: $(B)/libsynod.a $(B)/libsynod.so $(PUBLIC_HEADERS:client/%=$(B)/include/synod/%) ## only the library
shared-library: $(B)/libsynod.so ## only libsynod.so

# One object in which only what the public headers declare is visible: our internal names cannot meet those of
# the program that links it.
$(B)/libsynod.a: $(call objects,$(SRC_library))
	$(call say,AR   $@)
	@mkdir -p $(B)/obj
	$(Q)$(LD) -r -o $(B)/obj/libsynod.o $^
	$(Q)$(OBJCOPY) --localize-hidden -R '.gnu.lto_*' -R '.gnu.debuglto_*' $(B)/obj/libsynod.o
	$(Q)rm -f $@ && $(AR) rcsD $@ $(B)/obj/libsynod.o

$(B)/libsynod.so: $(B)/libsynod.so.$(SOVERSION)
	$(Q)ln -sf $(<F) $@
# Only the shared library has client/binding, which the Python package calls.  It is not a public interface.
# Calls between its own functions must not reach another libsynod in the same process, hence -Bsymbolic-functions.
$(B)/libsynod.so.$(SOVERSION): $(call objects,$(SRC_library) $(SRC_binding)) client/libsynod.map
	$(call say,LD   $@)
	$(Q)$(CC) $(REAL_LDFLAGS) -shared -Wl,-soname,$(@F) -Wl,--version-script=client/libsynod.map -o $@ \
		-Wl,-Bsymbolic-functions $(filter %.o,$^) $(LIBS_client) $(LIBS_shared)

$(B)/include/synod/%: client/%
	@mkdir -p $(@D)
	$(Q)cp $< $@
