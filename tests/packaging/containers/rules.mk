# The container image, Compose and Kubernetes.

##@ Test the packaging

NEEDS_containers := python3-dnslib=python:dnslib python3-yaml=python:yaml socat=socat
$(eval $(call dependency_rule,containers,deps-all))

# Prometheus is only unpacked, because installing it would start it.
CONTAINER_TOOLS := $(abspath $(BUILD))/programs/containers
$(CONTAINER_TOOLS)/complete: | deps-containers
	$(call conda_install,kubernetes-server=1.34 kubernetes-client=1.34 etcd docker-compose=5)
	$(Q)cd $(@D) && apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb .
	$(Q)touch $@
.PHONY: check-containers
check-containers: deps-containers image-root $(CONTAINER_TOOLS)/complete ## test the image, the Compose file and the Kubernetes manifests (as root)
	+$(Q)$(RUN_ENV) PATH="$(CONTAINER_TOOLS)/bin:$(CONTAINER_TOOLS)/usr/bin:$$PATH" tests/packaging/containers/run.sh
