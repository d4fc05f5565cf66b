# The Java library.  Tests that run in parallel have no network, so java-client downloads and builds all that they need.

##@ Install and package

NEEDS_java := -=javac -=mvn
$(eval $(call dependency_rule,java,))

JAVA_BUILD   := $(abspath $(BUILD))/java
JAVA_SOURCES := $(shell command find client/java ! -path '*-starter/*' \( -name '*.java' -o -name pom.xml -o -name README.md \))
JAVA_ADAPTER := $(wildcard tests/conformance/adapters/java/*.java)
JAVA_RUNNER  := org.junit.platform:junit-platform-console-standalone:6.1.3
# For the example in docs/using/java.md.
JAVA_METRICS := io.micrometer:micrometer-core:1.18.1 io.micrometer:micrometer-commons:1.18.1
MAVEN        := MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC $$MAVEN_OPTS" \
                mvn -B -q -f client/java -Doutput=$(JAVA_BUILD) -Dmaven.repo.local=$(JAVA_BUILD)/repository

# `install` also downloads the plugins that the manual's commands use.
$(JAVA_BUILD)/complete: $(JAVA_SOURCES) | deps-java
	@echo "  MVN  client/java"
	$(Q)rm -rf $(@D)/jars
	$(Q)$(MAVEN) -DskipTests -Dmaven.compiler.failOnWarning install \
		dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(@D)/jars
	$(Q)cp $(@D)/synod-junit/synod-junit-$(VERSION).jar $(@D)/jars
	$(Q)touch $@

$(JAVA_BUILD)/runner/complete: tests/system/java/rules.mk | $(JAVA_BUILD)/complete
	$(Q)rm -rf $(@D)
	$(Q)$(MAVEN) -N dependency:copy -Dartifact=$(JAVA_RUNNER) -DoutputDirectory=$(@D)
	$(Q)for jar in $(JAVA_METRICS); do $(MAVEN) -N dependency:copy -Dartifact=$$jar -DoutputDirectory=$(@D)/metrics || exit; done
	$(Q)touch $@

$(JAVA_BUILD)/adapter.jar: $(JAVA_ADAPTER) $(JAVA_BUILD)/complete
	$(Q)rm -rf $(@D)/adapter
	$(Q)javac -J-XX:TieredStopAtLevel=1 -Xlint:all -Werror -cp '$(@D)/jars/*' -d $(@D)/adapter $(JAVA_ADAPTER)
	$(Q)jar -cf $@ -C $(@D)/adapter .

# It has a repository of its own, because Maven's does not support concurrent downloads.
$(JAVA_BUILD)/kotlin/complete: tests/system/java/kotlin/pom.xml | deps-java
	@echo "  MVN  $(<D)"
	$(Q)rm -rf $(@D)/jars
	$(Q)mvn -B -q -f $< -Dmaven.repo.local=$(@D)/repository \
		org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory=$(@D)/jars
	$(Q)touch $@

.PHONY: kotlin-compiler
kotlin-compiler: $(JAVA_BUILD)/kotlin/complete

.PHONY: java-client java-package lint-java format-java
java-client: $(JAVA_BUILD)/adapter.jar $(JAVA_BUILD)/runner/complete

java-package: $(JAVA_BUILD)/complete ## build the Java library and its dependencies into build/java/jars

##@ Format and lint

lint-java: java-client ## check the Java library's formatting, and run Checkstyle
	$(Q)$(MAVEN) -N -Plint spotless:check checkstyle:check

format-java: deps-java ## format the Java library
	$(Q)$(MAVEN) -N -Plint spotless:apply

include tests/system/java/spring.mk
