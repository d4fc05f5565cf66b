# Tests of installing Synod, and of building it on a minimal system.

##@ Test the packaging

NEEDS_install := git=git mypy=mypy python3-pip=python:pip systemd=systemd-analyze \
                 ca-certificates=file:/usr/sbin/update-ca-certificates
$(eval $(call dependency_rule,install,deps-all))

# INSTALL_TESTS=packages omits pip and the builds from git, and INSTALL_TESTS=sources omits the Debian packages.
.PHONY: installcheck
installcheck: deps-install all ## install into a temporary directory, then build and run an example
	+$(Q)MAKE_PROGRAM="$(MAKE)" CC="$(CC)" BUILD="$(abspath $(BUILD))" bash tests/packaging/install/run.sh

NEEDS_downloads := iproute2=ip podman=podman
$(eval $(call dependency_rule,downloads,))

.PHONY: check-artifacts
check-artifacts: deps-downloads artifacts ## install and use each file of a release, as the manual says (as root)
	+$(Q)BUILD="$(abspath $(BUILD))" bash tests/packaging/install/artifacts.sh

NEEDS_minimal := debootstrap=debootstrap git=git iproute2=ip
$(eval $(call dependency_rule,minimal,))

SYSTEMS ?= trixie:root trixie:sudo trixie:container
.PHONY: check-minimal
check-minimal: deps-minimal ## run `make demo` and `make check` on a minimal Debian 13, or SYSTEMS=trixie:root for one account (as root)
	+$(Q)for system in $(SYSTEMS); do tests/packaging/install/minimal.sh $${system%:*} $${system#*:} || exit; done
