# Benchmarks.  `make bench-NAME` runs tests/bench/NAME.sh.

##@ Benchmark

# The other systems, and the programs that put them under load.  go.mod and loads/pom.xml pin their versions.
BENCH_TOOLS := $(abspath $(BUILD))/bench
BENCH_ENV    = PATH="$(BENCH_TOOLS):$$PATH" ZOOKEEPER_JARS='$(BENCH_TOOLS)/zookeeper/*'
BENCH_GO     = CC=cc CGO_ENABLED=1 go build -C tests/bench -buildvcs=false -o $@
with_baseline = $(BENCH_TOOLS)/$(1) $(if $(BASELINE),$(BENCH_TOOLS)/$(1)-baseline)

bench-%: programs
	+$(Q)$(BENCH_ENV) SYNOD_BIN=$(abspath $(B)) bash tests/bench/$(subst -,_,$*).sh $(if $(filter compare discovery,$*),"$(BASELINE)")

.PHONY: bench
bench: bench-run ## measure three members on loopback (BENCH_SECONDS, BENCH_RUNS)
bench-features: deps-all shared-library go-modules java-package typescript-client ## measure the cost of each feature, and its growth at ten times the size (BENCH_AREAS, BENCH_ROWS, BASELINE)
bench-gateways: ## measure HTTP and DNS of a member (BENCH_SECONDS, BENCH_RUNS, BENCH_PARTS)
bench-agent: ## compare the agent's latency and memory with HAProxy and Consul's agent (BENCH_SECONDS, BENCH_RUNS)
bench-catalog: ## measure catalog and DNS requests with 100,000 instances (BENCH_INSTANCES)
bench-discovery: ## compare DNS queries and the catalog's load with BASELINE=DIR (BENCH_PARTS, BENCH_RUNS)
bench-checks: ## measure the cost of 10,000 health checks (BENCH_CHECKS, BENCH_SECONDS, BENCH_RUNS)
bench-security: ## measure the cost of TLS, access rules and quotas (BENCH_SECONDS, BENCH_RUNS)
bench-peers: peer-etcd peer-zookeeper $(BENCH_TOOLS)/floor $(call with_baseline,loads) ## compare Synod with ZooKeeper and etcd (BENCH_PARTS, BENCH_ROWS, BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP, BENCH_NODES, BASELINE)
bench-recovery: peer-etcd peer-zookeeper deps-all java-package typescript-client $(call with_baseline,recovery) ## compare pauses and lost locks after faults of a member with ZooKeeper and etcd (BENCH_FAULTS, BENCH_RUNS, BASELINE)
bench-zookeeper: peer-zookeeper ## compare the ZooKeeper port with ZooKeeper (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
bench-python: peer-zookeeper deps-all shared-library ## compare the Python package with kazoo (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
bench-java: peer-zookeeper java-client ## compare the Java client with Curator on ZooKeeper (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
bench-go: peer-etcd $(BENCH_TOOLS)/clients ## compare the Go client with etcd's on etcd (BENCH_SECONDS, BENCH_RUNS)
bench-typescript: peer-etcd typescript-client ## compare the TypeScript client with etcd3 and node-zookeeper-client (BENCH_SECONDS, BENCH_RUNS, BENCH_WARMUP)
bench-slow-disk: peer-etcd ## compare failover on slow disks with etcd (BENCH_CASES, BENCH_RUNS, BENCH_SECONDS)
bench-partial-faults: deps-all shared-library ## measure the longest wait of other clients beside a slow client or a faulty member (FAULTS)
bench-wide-area: ## measure writes between distant members (BENCH_ROUND_TRIP_MS, BENCH_SECONDS)
bench-sessions: shared-library ## measure idle sessions, and their survival of a failover (BENCH_SESSIONS)
bench-memory: ## measure resident memory with 10,000 connections of each kind (BENCH_KINDS, BENCH_TLS, BENCH_FILL)
bench-transfers: shared-library ## compare large transfers through a slow link, and a bystander, with the latest release (BENCH_POINTS, BENCH_RELEASES, BENCH_LIBRARY)
bench-compare: ## compare this build with the programs in BASELINE=DIR (BENCH_SECONDS, BENCH_RUNS)
bench-operations: shared-library ## measure pauses under heavy loads, restart, backup and a new member (BENCH_PARTS, BENCH_NODES)
bench-replay: ## measure small requests while a member catches up on large values (REPLAY_MB)

NEEDS_peers := curl=curl strace=strace libnghttp2-dev=file:/usr/include/nghttp2/nghttp2.h
$(eval $(call dependency_rule,peers,deps-build))

.PHONY: peer-etcd peer-zookeeper
peer-etcd: deps-peers $(BENCH_TOOLS)/etcd
peer-zookeeper: $(BENCH_TOOLS)/zookeeper/complete

$(BENCH_TOOLS)/zookeeper/complete: tests/bench/loads/pom.xml | deps-java
	$(Q)rm -rf $(@D)
	$(Q)mvn -B -q -f $< org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory=$(@D)
	$(Q)touch $@

$(BENCH_TOOLS)/etcd: tests/bench/go.mod | deps-build
	$(Q)$(BENCH_GO) go.etcd.io/etcd/server/v3

$(BENCH_TOOLS)/floor: tests/bench/floor.c
	$(Q)mkdir -p $(@D) && $(CC) -O2 -std=c23 -D_GNU_SOURCE $(WARNINGS) -pthread -o $@ $<

# $(call bench_cgo,CHECKOUT,PROGRAMS) builds with that libsynod.  Go's cache does not notice changes of the C headers, so
# their hash is in a flag without effect.  Flags for cgo would make Go compile most dependencies again.
bench_cgo = CPATH=$(1) LIBRARY_PATH=$(abspath $(2)) $(BENCH_GO) \
            -gcflags=-D=$(firstword $(shell cat $(1)/client/synod.h $(1)/client/discovery.h | cksum))
$(addprefix $(BENCH_TOOLS)/,loads clients recovery): shared-library $(BENCH_TOOLS)/etcd
	$(Q)$(call bench_cgo,$(CURDIR),$(B)) ./$(@F)

# The same with the libraries of the checkout whose programs are in BASELINE.
BASELINE_SOURCE = $(abspath $(BASELINE)/../..)
$(BENCH_TOOLS)/%-baseline: always | $(BENCH_TOOLS)/%
	$(Q)[ -x '$(BASELINE)/synodd' ] || { echo "BASELINE must be the build/release of a checkout that has been built" >&2; exit 2; }
	$(Q)sed 's|=> ../../client/go$$|=> $(BASELINE_SOURCE)/client/go|' tests/bench/go.mod >$@.mod && cp tests/bench/go.sum $@.sum
	$(Q)$(call bench_cgo,$(BASELINE_SOURCE),$(BASELINE)) -modfile=$@.mod -mod=mod ./$*

# The benchmark of single commands, which needs no server.
$(B)/bench-commands: $(B)/obj/tests/bench/commands.o $(call archives,$(ARCHIVES_FOR_storage))
	$(Q)$(CC) $(REAL_LDFLAGS) -o $@ $(call group,$^) $(LIBS_test)

.PHONY: bench-commands
bench-commands: $(B)/bench-commands ## measure the CPU time and memory of the most expensive commands (BENCH_CASE)
	+$(Q)directory=$$(mktemp -d); $< "$$directory" "$(BENCH_CASE)"; status=$$?; rm -r "$$directory"; exit $$status
