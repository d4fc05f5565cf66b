#!/usr/bin/env bash
# Projects outside the checkout install the npm package from a file and from a git URL, and run docs/using/typescript.md.
# test: suite=nightly needs=typescript-toolchains
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh
need_tool git
prom_client=$TYPESCRIPT_BUILD/toolchains/node_modules/prom-client
[ -d "$prom_client" ] || skip_without prom-client "make typescript-toolchains downloads it"
need_namespaces --net # the page names a fixed port
ip link set lo up

ensemble_start a
repository=$ENSEMBLE_DIR/synod
export GIT_CONFIG_GLOBAL=/dev/null REPOSITORY=file://$repository
git init -q "$repository"
tar -c --exclude node_modules LICENSE client/typescript | tar -x -C "$repository"
git -C "$repository" add .
git -C "$repository" -c user.name=test -c user.email=test@example.org commit -qm test

# npm writes to its cache even when it is offline.
cp -r "$TYPESCRIPT_BUILD/cache" "$ENSEMBLE_DIR/cache"
export npm_config_cache=$ENSEMBLE_DIR/cache npm_config_offline=true npm_config_audit=false npm_config_fund=false npm_config_loglevel=error
PACKAGE=$(echo "$TYPESCRIPT_BUILD"/*.tgz) SYNODD=$SYNOD_BIN/synodd TMPDIR=$ENSEMBLE_DIR \
	python3 -B tests/system/typescript/outside.py "$ENSEMBLE_SYNOD" "$TYPESCRIPT_PACKAGE/node_modules" "$ENSEMBLE_DIR" "$prom_client"
