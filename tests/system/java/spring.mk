# The Spring Boot starter.  Its tests run with the dependencies of an application that follows docs/using/spring.md, one for each
# version of Spring Boot in that page's table.

SPRING_STARTER  := client/java/synod-spring-boot-starter
SPRING_PAGE     := docs/using/spring.md
SPRING_PROJECTS := $(addprefix $(JAVA_BUILD)/spring/,$(shell command sed -n 's/^| \([0-9][0-9.]*\) |.*/\1/p' $(SPRING_PAGE)))
SPRING_GATEWAYS := $(addsuffix /gateway,$(firstword $(SPRING_PROJECTS)) $(lastword $(SPRING_PROJECTS)))
SPRING_RECIPES  := $(SPRING_GATEWAYS:%/gateway=%/recipes)

$(JAVA_BUILD)/spring/starter: $(shell command find $(SPRING_STARTER)/pom.xml $(SPRING_STARTER)/src/main -type f) \
                              $(JAVA_BUILD)/complete | $(JAVA_BUILD)/runner/complete
	@echo "  MVN  $(SPRING_STARTER)"
	$(Q)$(MAVEN) -Pspring -pl $(notdir $(SPRING_STARTER)) -DskipTests -Dmaven.compiler.failOnWarning install
	$(Q)mkdir -p $(@D) && touch $@

# Maven's local repository does not support concurrent downloads.
spring_maven = flock $(JAVA_BUILD)/spring/starter env $(subst -f client/java,-f $(1),$(MAVEN))

$(addsuffix /pom.xml,$(SPRING_PROJECTS) $(SPRING_GATEWAYS) $(SPRING_RECIPES)): %/pom.xml: \
		tests/system/java/spring_project.py $(SPRING_PAGE) $(JAVA_BUILD)/spring/starter
	@echo "  MVN  Spring Boot $(*:$(JAVA_BUILD)/spring/%=%)"
	$(Q)rm -rf $*/jars && mkdir -p $*
	$(Q)python3 -B $< $(SPRING_PAGE) $(subst /, ,$(*:$(JAVA_BUILD)/spring/%=%)) >$*/new.xml
	$(Q)$(call spring_maven,$*/new.xml) \
		org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory=$*/jars
	$(Q)mv $*/new.xml $@

$(SPRING_PROJECTS:%=%/tests.jar): %/tests.jar: %/pom.xml $(shell command find $(SPRING_STARTER)/src/it -type f)
	$(Q)rm -rf $*/classes
	$(Q)javac -J-XX:TieredStopAtLevel=1 -parameters -Xlint:all,-classfile -Werror -d $*/classes \
		-cp '$*/jars/*:$(JAVA_BUILD)/runner/*:$(JAVA_BUILD)/jars/synod-junit-$(VERSION).jar' $(filter %.java,$^)
	$(Q)jar -cf $@ -C $*/classes .

.PHONY: spring-newest spring-versions spring-gateways spring-recipes
spring-newest: $(lastword $(SPRING_PROJECTS))/tests.jar
spring-versions: $(SPRING_PROJECTS:%=%/tests.jar)
spring-gateways: $(SPRING_GATEWAYS:%=%/pom.xml) $(SPRING_GATEWAYS:%/gateway=%/tests.jar)
spring-recipes: $(SPRING_RECIPES:%=%/pom.xml)
