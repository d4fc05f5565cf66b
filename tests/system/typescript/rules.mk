# The TypeScript client.  It is built in a copy below build/, so that no node_modules appears among the sources.

##@ Install and package

TS_BUILD   := $(abspath $(BUILD))/typescript
TS_PACKAGE := $(TS_BUILD)/package
TS_ADAPTER := tests/conformance/adapters/typescript/adapter.ts
TS_BENCH   := tests/bench/clients/load.mjs
TS_SOURCES := $(addprefix client/typescript/,src test README.md build.mjs tsconfig.json eslint.config.mjs .prettierrc.json)
TS_PINS    := $(addprefix client/typescript/,package.json package-lock.json .npmrc)
TS_ENV     := export PATH="$(TS_PACKAGE)/node_modules/.bin:$$PATH" npm_config_cache=$(TS_BUILD)/cache \
              npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false npm_config_loglevel=error;
TS_FORMAT   = $(TS_ENV) prettier --config client/typescript/.prettierrc.json --log-level warn $(1) $(TS_SOURCES) $(TS_ADAPTER) $(TS_BENCH) \
              tests/system/typescript/toolchains/*js

$(TS_PACKAGE)/installed: $(TS_PINS) tests/system/typescript/rules.mk
	@echo "  NPM  client/typescript"
	$(Q)mkdir -p $(@D) && cp $(TS_PINS) $(@D)
	$(Q)$(TS_ENV) cd $(@D) && npm ci --ignore-scripts >/dev/null
	@# outside.sh installs the package offline, which needs more of the registry's data than `npm ci` has cached.
	$(Q)$(TS_ENV) cd $(@D) && npm install --prefix ../scratch --ignore-scripts --no-save \
		$$(node -p 'Object.entries(require("./package.json").dependencies).map((pin) => pin.join("@")).join(" ")') >/dev/null
	$(Q)rm -r $(TS_BUILD)/scratch
	$(Q)touch $@

$(TS_PACKAGE)/built: $(TS_PACKAGE)/installed $(TS_SOURCES) $(wildcard client/typescript/src/* client/typescript/test/*) $(TS_ADAPTER)
	@echo "  TSC  client/typescript"
	$(Q)cd $(@D) && rm -rf built src test dist dist-test ../*.tgz
	$(Q)cp -r $(TS_SOURCES) LICENSE $(@D) && cp $(TS_ADAPTER) $(@D)/test
	$(Q)$(TS_ENV) cd $(@D) && tsc && node build.mjs && tsc -p test && npm pack --ignore-scripts --pack-destination .. >/dev/null
	$(Q)touch $@

# Jest, MSW and esbuild, for toolchains.sh, and prom-client for outside.sh.  They are not among the package's own tools, which users install.
$(TS_BUILD)/toolchains/installed: $(addprefix tests/system/typescript/toolchains/,package.json package-lock.json) | $(TS_PACKAGE)/installed
	@echo "  NPM  tests/system/typescript/toolchains"
	$(Q)mkdir -p $(@D) && cp $^ $(@D)
	$(Q)$(TS_ENV) cd $(@D) && npm ci --ignore-scripts >/dev/null
	$(Q)touch $@

.PHONY: typescript-toolchains
typescript-toolchains: $(TS_BUILD)/toolchains/installed

.PHONY: typescript-client typescript-package lint-typescript format-typescript
typescript-client: $(TS_PACKAGE)/built

typescript-package: typescript-client ## build the npm package of the TypeScript client
	@echo $(TS_BUILD)/*.tgz

##@ Format and lint

lint-typescript: typescript-client ## check the TypeScript client with Prettier and ESLint; building it checks the types
	$(Q)$(call TS_FORMAT,--check)
	$(Q)$(TS_ENV) cd $(TS_PACKAGE) && eslint --max-warnings 0 src test build.mjs
	$(Q)$(TS_ENV) cd $(TS_PACKAGE) && eslint --max-warnings 0 --stdin --stdin-filename load.mjs <$(CURDIR)/$(TS_BENCH)
	$(Q)$(TS_ENV) cd $(TS_PACKAGE) && mkdir -p toolchains && cp $(CURDIR)/tests/system/typescript/toolchains/*js toolchains && eslint --max-warnings 0 toolchains

format-typescript: $(TS_PACKAGE)/installed ## format the TypeScript client
	$(Q)$(call TS_FORMAT,--write)
