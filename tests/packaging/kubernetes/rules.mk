# The Kubernetes manifests on a real cluster.

##@ Test the packaging

# Debian's packages are only unpacked: installing them would start servers, or replace Docker's containerd.
CLUSTER_TOOLS := $(abspath $(BUILD))/programs/cluster
$(CLUSTER_TOOLS)/complete: | deps-containers
	$(call conda_install,kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd coredns)
	$(Q)cd $(@D) && apt-get download -qq containerd runc containernetworking-plugins busybox-static prometheus
	$(Q)cd $(@D) && for package in *.deb; do dpkg-deb -x $$package . && rm $$package || exit; done
	$(Q)touch $@

.PHONY: cluster-tools check-kubernetes
cluster-tools: $(CLUSTER_TOOLS)/complete ## install the programs of tests/packaging/kubernetes/cluster.sh
check-kubernetes: image-root cluster-tools ## follow the Kubernetes guide on real clusters (as root)
	+$(Q)$(RUN_ENV) CLUSTER_TOOLS=$(CLUSTER_TOOLS) tests/packaging/kubernetes/run.sh
