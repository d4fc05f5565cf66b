# Installation, Debian packages, the container image, the wheel and the source archive.

##@ Install and package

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

# ---- files that describe the library ----

CMAKE_FILES := synod-config.cmake synod-config-version.cmake
libraries: $(B)/synod.pc $(CMAKE_FILES:%=$(B)/cmake/%) $(B)/man/libsynod.3

# A page for each part of the headers, and one that leads there for each function.
$(B)/man/libsynod.3: etc/man/pages.sh etc/man/pages.awk client/synod.h client/discovery.h
	$(Q)etc/man/pages.sh $(@D)

# Rewritten each time, because the directories can change from one call to the next.
$(B)/synod.pc: etc/synod.pc.in always | deps-build
	@mkdir -p $(@D)
	$(Q)sed -e 's|@PREFIX@|$(PREFIX)|' -e 's|@LIBDIR@|$(LIBDIR)|' -e 's|@INCLUDEDIR@|$(INCLUDEDIR)|' \
	    -e 's|@LIBS_PRIVATE@|$(LIBS_private)|' \
	    -e 's|@VERSION@|$(VERSION)|' -e 's|@RPATH@|$(if $(RPATH), $(RPATH))|' $< >$@

$(B)/cmake/%.cmake: etc/cmake/%.cmake.in always | deps-build
	@mkdir -p $(@D)
	$(Q)sed -e 's|@VERSION@|$(VERSION)|g' -e 's|@SOVERSION@|$(SOVERSION)|' -e 's|@LIBS_PRIVATE@|$(LIBS_private)|' \
	    -e "s|@INCLUDEDIR_FROM_LIBDIR@|$$(realpath -ms --relative-to=$(LIBDIR) $(INCLUDEDIR))|" $< >$@

# ---- installation ----

MAN_PAGES := $(wildcard etc/man/*.[1358])
FIND_EXAMPLES      := find examples -mindepth 1 -depth ! -path '*/__pycache__*' ! -path '*/node_modules*'
INSTALLED_EXAMPLES := $(shell $(FIND_EXAMPLES) -type f)
# Subfolders first, for rmdir.
EXAMPLE_FOLDERS    := $(shell $(FIND_EXAMPLES) -type d)
PYTHON_FILES       := $(patsubst client/python/%,%,$(call tree,client/python/synod,*.py)) synod/py.typed
DOCUMENTS  := $(call tree,docs,*.*) CHANGELOG.md SECURITY.md
MONITORING := etc/grafana/synod.json etc/prometheus/synod.rules.yml
UNITS      := synodd.service synod-agent.service synod-backup.service synod-backup.timer
FILL_PATHS  = sed -e 's|@BINDIR@|$(BINDIR)|' -e 's|@SBINDIR@|$(SBINDIR)|' -e 's|@SYSCONFDIR@|$(SYSCONFDIR)|' \
                  -e 's|@DOCDIR@|$(DOCDIR)|' -e 's|@USERSDIR@|$(USERSDIR)|'

# The whole folder, because it also has what Python has compiled, and may have modules that only an earlier version had.
REMOVE_PYTHON = rm -rf $(DESTDIR)$(PYTHONDIR)/synod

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
	[ -e $(DESTDIR)$(SYSCONFDIR)/synod-agent.d ] || install -d $(DESTDIR)$(SYSCONFDIR)/synod-agent.d
	install -m 755 $(B)/synodd $(B)/synod-agent $(DESTDIR)$(SBINDIR)
	install -m 755 $(B)/synod $(DESTDIR)$(BINDIR)/synod
	install -m 755 examples/nginx/synod-nginx $(DESTDIR)$(BINDIR)/synod-nginx
	$(REMOVE_PYTHON)
	for file in $(PYTHON_FILES); do install -D -m 644 client/python/$$file $(DESTDIR)$(PYTHONDIR)/$$file || exit 1; done
	install -d $(DESTDIR)$(PYTHONDIR)/synod/_native
	ln -s $(LIBDIR)/libsynod.so.$(VERSION) $(DESTDIR)$(PYTHONDIR)/synod/_native/libsynod.so.$(SOVERSION)
	for unit in $(UNITS); do $(FILL_PATHS) etc/systemd/$$unit >$(DESTDIR)$(UNITDIR)/$$unit && \
		chmod 644 $(DESTDIR)$(UNITDIR)/$$unit || exit 1; done
	$(FILL_PATHS) etc/systemd/synodd-setup.sh >$(DESTDIR)$(SBINDIR)/synodd-setup
	chmod 755 $(DESTDIR)$(SBINDIR)/synodd-setup
	install -D -m 644 etc/systemd/synod.sysusers $(DESTDIR)$(USERSDIR)/synod.conf
	install -m 644 etc/systemd/synod-agent.sysusers $(DESTDIR)$(USERSDIR)/synod-agent.conf
	if [ -z "$(DESTDIR)" ] && [ "$$(id -u)" = 0 ] && [ -d /run/systemd/system ] && \
		[ -n "$(filter /usr /usr/local,$(PREFIX))" ]; then systemd-sysusers $(USERSDIR)/synod.conf $(USERSDIR)/synod-agent.conf; fi
	for page in $(MAN_PAGES); do \
		section=$${page##*.}; install -D -m 644 $$page $(DESTDIR)$(MANDIR)/man$$section/$${page##*/} || exit 1; \
	done
	if [ -e etc/completions/synod.bash ]; then install -D -m 644 etc/completions/synod.bash \
		$(DESTDIR)$(DATADIR)/bash-completion/completions/synod; fi
	if [ -e etc/completions/_synod ]; then install -D -m 644 etc/completions/_synod \
		$(DESTDIR)$(DATADIR)/zsh/site-functions/_synod; fi
	install -D -m 644 etc/completions/synod.fish $(DESTDIR)$(DATADIR)/fish/vendor_completions.d/synod.fish
	for file in $(INSTALLED_EXAMPLES); do install -D -m 644 $$file $(DESTDIR)$(DOCDIR)/$$file || exit 1; done
	for file in $(DOCUMENTS); do install -D -m 644 $$file $(DESTDIR)$(DOCDIR)/$${file#docs/} || exit 1; done
	cd $(DESTDIR)$(DOCDIR) && sed -i -E 's,\]\((\.\./)?docs/,](\1,g; s,\.\./(CHANGELOG|SECURITY|examples/),\1,g' \
		examples/README.md $(filter %.md,$(DOCUMENTS:docs/%=%))
	install -D -m 644 etc/haproxy/consul.cfg $(DESTDIR)$(DOCDIR)/haproxy/consul.cfg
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
		$(DESTDIR)$(BINDIR)/synod-nginx $(DESTDIR)$(SBINDIR)/synodd-setup $(DESTDIR)$(USERSDIR)/synod.conf \
		$(DESTDIR)$(SBINDIR)/synod-agent $(DESTDIR)$(USERSDIR)/synod-agent.conf \
		$(DESTDIR)$(DATADIR)/bash-completion/completions/synod \
		$(DESTDIR)$(DATADIR)/zsh/site-functions/_synod \
		$(DESTDIR)$(DATADIR)/fish/vendor_completions.d/synod.fish $(DESTDIR)$(SYSCONFDIR)/synod.conf.new \
		$(addprefix $(DESTDIR)$(DOCDIR)/,$(DOCUMENTS:docs/%=%))
	$(REMOVE_PYTHON)
	for page in $(MAN_PAGES) $(B)/man/*.3; do rm -f $(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/}; done
	rm -f $(INSTALLED_EXAMPLES:examples/%=$(DESTDIR)$(DOCDIR)/examples/%)
	rm -f $(addprefix $(DESTDIR)$(DOCDIR)/monitoring/,$(notdir $(MONITORING))) $(DESTDIR)$(DOCDIR)/haproxy/consul.cfg
	rm -f $(CMAKE_FILES:%=$(DESTDIR)$(LIBDIR)/cmake/synod/%)
	-rmdir $(DESTDIR)$(LIBDIR)/cmake/synod $(DESTDIR)$(INCLUDEDIR)/synod/cpp $(DESTDIR)$(SYSCONFDIR)/synod-agent.d 2>/dev/null
	-rmdir $(DESTDIR)$(INCLUDEDIR)/synod $(addprefix $(DESTDIR)$(DOCDIR)/,$(EXAMPLE_FOLDERS) examples $(patsubst docs/%,%,$(wildcard docs/*/))) \
		$(DESTDIR)$(DOCDIR)/monitoring $(DESTDIR)$(DOCDIR)/haproxy $(DESTDIR)$(DOCDIR) 2>/dev/null

# ---- packages ----

NEEDS_package := dpkg-dev=dpkg-shlibdeps pkg-config=pkg-config
$(eval $(call dependency_rule,package,deps-build))
NEEDS_lintian := lintian=lintian
$(eval $(call dependency_rule,lintian,deps-package))
NEEDS_image := $(SASL_PLUGINS) busybox=busybox libcurl4=file:/usr/share/doc/libcurl4/copyright \
               ca-certificates=file:/usr/sbin/update-ca-certificates
$(eval $(call dependency_rule,image,deps-build))
NEEDS_wheel := python3=python3 python3-venv=python:ensurepip
$(eval $(call dependency_rule,wheel,deps-build))

# What `make install` puts into its places, divided into packages.
MULTIARCH = $(shell PATH='$(PATH)' dpkg-architecture -qDEB_HOST_MULTIARCH)
.PHONY: package
package: deps-package all ## Debian packages of server, agent, tools, library and headers in build/package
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

WHEEL_TOOLS := $(abspath $(BUILD))/wheel-tools
$(WHEEL_TOOLS)/installed: client/python/wheel-requirements.txt | deps-wheel
	$(Q)python3 -m venv --clear $(@D)
	$(Q)$(@D)/bin/python -m pip install -q --disable-pip-version-check --only-binary :all: -r $<
	$(Q)touch $@

# auditwheel copies libsynod's dependencies into the wheel, and gives it the tag of the oldest glibc that they all work with.
.PHONY: wheel
wheel: deps-wheel shared-library $(WHEEL_TOOLS)/installed ## manylinux wheel and sdist of the Python package in build/wheel
	$(Q)rm -rf $(BUILD)/wheel
	$(Q)cd client/python && SYNOD_LIBRARY=$(abspath $(B))/libsynod.so.$(SOVERSION) \
		$(WHEEL_TOOLS)/bin/python -B -m hatchling build -d $(abspath $(BUILD))/wheel
	$(Q)PATH="$(WHEEL_TOOLS)/bin:$$PATH" SOURCE_DATE_EPOCH=$${SOURCE_DATE_EPOCH:-315532800} \
		$(WHEEL_TOOLS)/bin/python -m auditwheel repair -w $(BUILD)/wheel $(BUILD)/wheel/*-linux_*.whl
	$(Q)rm $(BUILD)/wheel/*-linux_*.whl

.PHONY: dist
dist: ## build/synod-VERSION.tar.gz from the last commit
	@mkdir -p $(BUILD)
	git archive --format=tar.gz --prefix=synod-$(VERSION)/ -o $(BUILD)/synod-$(VERSION).tar.gz HEAD
