# The packages that tests need.  `make check` needs only NEEDS_test.

NEEDS_test := cmocka g++=g++ iproute2=ip python3=python3 curl=curl jq=jq ldnsutils=drill openssl=openssl
$(eval $(call dependency_rule,test,deps-build))

NEEDS_all := libuv zsh=zsh abigail-tools=abidiff valgrind=valgrind python3-consul=python:consul \
             python3-grpcio=python:grpc bind9-dnsutils=dig sqlite3=sqlite3 procps=pgrep pkg-config=pkg-config \
             zookeeper=/usr/share/zookeeper/bin/zkServer.sh python3-kazoo=python:kazoo \
             python3-pytest=python:pytest python3-venv=python:ensurepip -=node \
             python3-dnslib=python:dnslib etcd-client=etcdctl \
             nftables=nft vde-switch=vde_switch vde-wirefilter=wirefilter \
             btrfs-progs=mkfs.btrfs -=go git=git xz-utils=xz \
             krb5-kdc=krb5kdc krb5-admin-server=kadmin.local krb5-user=kinit python3-pure-sasl=python:puresasl \
             python3-kerberos=python:kerberos $(SASL_PLUGINS)
$(eval $(call dependency_rule,all,deps-test))

# The tests of the Python package run here.  Others run it with Debian's interpreter, like the package python3-synod.
$(BUILD)/python/installed: tests/python/requirements.txt .python-version | deps-all
	$(Q)python$(file <.python-version) -m venv --clear $(@D)
	$(Q)$(@D)/bin/python -m pip install -q --disable-pip-version-check --only-binary :all: -r $<
	$(Q)touch $@

ZOOKEEPER_C := libzookeeper-mt-dev=file:/usr/include/zookeeper/zookeeper.h

.PHONY: deps
deps: deps-all ## install the Debian packages needed to build and test

# $(call conda_install,PACKAGES): recipe lines that install what Debian lacks into the target's directory.
define conda_install
@command -v micromamba >/dev/null || { echo "micromamba is missing: it installs $(1) from conda-forge"; exit 1; }
$(Q)rm -rf $(@D)
$(Q)micromamba create -y -q -p $(@D) --override-channels -c conda-forge $(1)
endef
