# Real Consul and ZooKeeper clients.

##@ Test with other software

NEEDS_patroni := haproxy=file:/usr/sbin/haproxy patroni=patroni postgresql=pg_createcluster python3-psycopg2=python:psycopg2
$(eval $(call dependency_rule,patroni,deps-all))
NEEDS_proxy := haproxy=file:/usr/sbin/haproxy
$(eval $(call dependency_rule,proxy,deps-all))
NEEDS_spring := $(NEEDS_proxy) -=javac -=mvn
$(eval $(call dependency_rule,spring,deps-all))
NEEDS_curator := libcurator-recipes-java=file:/usr/share/java/curator-recipes.jar
$(eval $(call dependency_rule,curator,deps-all deps-java))
NEEDS_clients := $(NEEDS_patroni) $(NEEDS_spring) $(NEEDS_curator) $(ZOOKEEPER_C) npm=npm \
                 libcurator-discovery-java=file:/usr/share/java/curator-x-discovery.jar \
                 clickhouse-common=file:/var/lib/dpkg/info/clickhouse-common.list
$(eval $(call dependency_rule,clients,deps-all))

# Patroni comes from Debian, spring and go are built here, and the other programs come from conda-forge.
# SERVERS=consul runs the control.
PROGRAMS       ?= patroni vault opentofu nomad traefik
SERVERS        ?= open secured proxied
CONDA_PROGRAMS := $(filter-out patroni spring go,$(patsubst agent_faults,vault nomad,$(patsubst agent_https,vault,$(PROGRAMS:agents=vault rabbitmq-server)))) $(filter consul,$(SERVERS))
CONDA_PREFIXES := $(sort $(CONDA_PROGRAMS:%=$(abspath $(BUILD))/programs/%))
# RabbitMQ 3 names its peers after their nodes.
VERSION_rabbitmq-server := =3.10.8
$(addsuffix /complete,$(sort $(CONDA_PREFIXES) $(abspath $(BUILD))/programs/consul)):
	$(call conda_install,$(notdir $(@D))$(VERSION_$(notdir $(@D))))
	$(Q)touch $@

SPRING_JAR := $(abspath $(BUILD))/spring/shop.jar
$(SPRING_JAR): $(shell command find examples/compatibility/spring -type f) | deps-spring
	$(Q)mvn -B -q -f examples/compatibility/spring -Doutput=$(@D) -Dmaven.test.skip package
	$(Q)touch $@

GO_CLIENT := $(abspath $(BUILD))/programs/go/consul-go-client
$(GO_CLIENT): $(wildcard tests/applications/go/*)
	$(Q)cd tests/applications/go && export CGO_ENABLED=0 && go vet && go build -buildvcs=false -o $@

CONSUL_TEMPLATE := $(dir $(GO_CLIENT))consul-template
$(CONSUL_TEMPLATE):
	$(Q)CGO_ENABLED=0 GOBIN=$(@D) go install -gcflags='all=-N -l' github.com/hashicorp/consul-template@v0.41.1

$(BUILD)/programs/go/consul_exporter:
	$(Q)CGO_ENABLED=0 GOBIN=$(abspath $(@D)) go install -gcflags='all=-N -l' \
		github.com/prometheus/consul_exporter/cmd/consul_exporter@v0.13.0

NEEDED_BY_agents  := deps-patroni deps-spring $(SPRING_JAR) $(CONSUL_TEMPLATE) $(B)/synod-agent
NEEDED_BY_agent_faults := deps-patroni
NEEDED_BY_patroni := deps-patroni
NEEDED_BY_spring  := deps-spring $(SPRING_JAR)
NEEDED_BY_go      := deps-proxy $(GO_CLIENT)
.PHONY: check-programs
check-programs: programs deps-all $(foreach program,$(PROGRAMS),$(NEEDED_BY_$(program))) $(CONDA_PREFIXES:%=%/complete) ## run real Consul clients, or PROGRAMS="patroni vault" (as root)
	+$(Q)$(RUN_ENV) PATH="$(subst $() ,,$(CONDA_PREFIXES:%=%/bin:))$(dir $(GO_CLIENT)):$$PATH" SPRING_JAR=$(SPRING_JAR) \
		tests/applications/all.sh "$(PROGRAMS)" "$(SERVERS)"

.PHONY: check-consul-clients
check-consul-clients: ## run Patroni with and without the proxy, and Spring Cloud Consul (as root)
	+$(Q)$(MAKE) check-programs PROGRAMS=patroni SERVERS="secured proxied"
	+$(Q)$(MAKE) check-programs PROGRAMS=spring SERVERS=proxied

.PHONY: check-agent-applications
check-agent-applications: ## run RabbitMQ, consul-template, Patroni, Vault, Spring and Nomad through agents (as root)
	+$(Q)$(MAKE) check-programs PROGRAMS=agents SERVERS="secured consul"
	+$(Q)$(MAKE) check-programs PROGRAMS="agent_faults agent_https" SERVERS=secured

# One after another, also with -j, because each starts several JVMs.  Locks need the proxy.
.PHONY: check-applications
check-applications: ## run Spring Cloud, Consul's Go client and the ZooKeeper applications through failures, with controls (as root)
	+$(Q)TIMED=yes $(MAKE) check-programs PROGRAMS=spring SERVERS="secured proxied consul"
	+$(Q)$(MAKE) check-programs PROGRAMS=go SERVERS="proxied consul"
	+$(Q)$(MAKE) check-agent-applications
	+$(Q)$(MAKE) check-zookeeper-applications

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
check-zookeeper-clients: programs deps-all $(CLIENT_FILES)/complete $(if $(filter vault,$(CLIENTS)),$(VAULT_PREFIX)/complete) ## run real ZooKeeper clients, or CLIENTS="kazoo curator" (as root)
	+$(Q)$(RUN_ENV) PATH="$(CLIENT_FILES)/usr/bin:$(CLIENT_FILES)/usr/sbin:$(VAULT_PREFIX)/bin:$$PATH" \
		NODE_PATH=$(CLIENT_FILES)/node_modules tests/applications/all.sh "$(CLIENTS)" "$(CLIENT_SERVERS)" tests/zookeeper/programs/run.sh

# Solr and Flink come from conda-forge, because Solr needs a newer Java than Debian's.  The others come from Maven Central:
# java, curator and examples are the tests above, with the newest client and Curator.
APPLICATIONS        ?= java curator examples spring dubbo kafka solr flink sasl_digest sasl_kerberos sasl_kafka sasl_hbase sasl_hadoop
APPLICATION_SERVERS ?= synod zookeeper
APPLICATIONS_PREFIX := $(abspath $(BUILD))/programs/java
$(APPLICATIONS_PREFIX)/complete:
	$(call conda_install,apache-solr=10.0 apache-flink-libraries=2.2 openjdk=21)
	$(Q)touch $@
NEEDS_jars := -=javac -=mvn
$(eval $(call dependency_rule,jars,deps-all))
MAVEN_JARS := $(abspath $(BUILD))/programs/jars
$(MAVEN_JARS)/%/complete: tests/zookeeper/programs/pom.xml | deps-jars
	$(Q)rm -rf $(@D)
	$(Q)mvn -B -q -f $< -P $* dependency:copy-dependencies -DoutputDirectory=$(@D)
	$(Q)touch $@
NEEDS_sasl-client := $(ZOOKEEPER_C)
$(eval $(call dependency_rule,sasl-client,deps-all))
SASL_C_CLIENT := $(abspath $(BUILD))/programs/zookeeper-c
$(SASL_C_CLIENT)/libzookeeper_sasl.a: tests/zookeeper/programs/build_c_client.sh | deps-sasl-client
	$(Q)$< $(@D)
APPLICATION_FILES := $(patsubst %,$(MAVEN_JARS)/%/complete,zookeeper $(filter spring dubbo kafka hbase hadoop,$(APPLICATIONS:sasl_%=%))) \
                     $(if $(filter sasl_digest sasl_kerberos,$(APPLICATIONS)),$(SASL_C_CLIENT)/libzookeeper_sasl.a) \
                     $(if $(filter examples,$(APPLICATIONS)),$(CLIENT_FILES)/complete) \
                     $(if $(filter solr flink,$(APPLICATIONS)),$(APPLICATIONS_PREFIX)/complete)
.PHONY: check-zookeeper-applications
check-zookeeper-applications: programs deps-all $(APPLICATION_FILES) ## run current Java programs on the ZooKeeper port, or APPLICATIONS="spring kafka" (as root)
	+$(Q)$(RUN_ENV) APPLICATIONS_PREFIX=$(APPLICATIONS_PREFIX) MAVEN_JARS=$(MAVEN_JARS) NODE_PATH=$(CLIENT_FILES)/node_modules \
		SASL_C_CLIENT=$(SASL_C_CLIENT) tests/applications/all.sh "$(APPLICATIONS)" "$(APPLICATION_SERVERS)" tests/zookeeper/programs/run.sh
