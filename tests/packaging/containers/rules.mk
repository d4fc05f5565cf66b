# The container image, Compose, and the rendering of the Kubernetes manifests.

##@ Test the packaging

NEEDS_containers := python3-dnslib=python:dnslib python3-yaml=python:yaml socat=socat
$(eval $(call dependency_rule,containers,deps-all))

CONTAINER_TOOLS := $(abspath $(BUILD))/programs/containers
$(CONTAINER_TOOLS)/complete: | deps-containers
	$(call conda_install,kubernetes-client=1.34 docker-compose=5)
	$(Q)touch $@
.PHONY: check-containers
check-containers: deps-containers image-root $(CONTAINER_TOOLS)/complete ## test the image, the Compose file and what Kustomize renders (as root)
	+$(Q)$(RUN_ENV) PATH="$(CONTAINER_TOOLS)/bin:$$PATH" tests/packaging/containers/run.sh
