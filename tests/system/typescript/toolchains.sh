#!/usr/bin/env bash
# The npm package works under Jest with its default settings and with fake timers, under the wrapped fetch of MSW,
# and in CommonJS and ESM bundles that have no node_modules.
# test: suite=nightly needs=typescript-toolchains
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh
[ -e "$TYPESCRIPT_BUILD/toolchains/installed" ] || skip_without "Jest, MSW and esbuild" "make typescript-toolchains installs them"

ensemble_prepare
export PATH=$TYPESCRIPT_BUILD/toolchains/node_modules/.bin:$PATH SYNODD=$SYNOD_BIN/synodd TMPDIR=$ENSEMBLE_DIR
project=$ENSEMBLE_DIR/project
mkdir -p "$project/node_modules/$NPM_NAME"
tar -xzf "$TYPESCRIPT_BUILD"/*.tgz --strip-components 1 -C "$project/node_modules/$NPM_NAME"
cp -r "$TYPESCRIPT_PACKAGE"/node_modules/undici "$project/node_modules"
cp tests/system/typescript/toolchains/{package.json,*js} "$project"
cd "$project"

jest --runInBand --no-watchman
ln -s "$TYPESCRIPT_BUILD/toolchains/node_modules/msw" node_modules
[ "$(node wrapped.mjs)" = "done" ] || fail "the package does not work under MSW"
for target in cjs:cjs esm:mjs; do
	bundle=$ENSEMBLE_DIR/bundle.${target#*:}
	esbuild bundle.mjs --bundle --platform=node --format="${target%:*}" --outfile="$bundle" --log-level=warning
	output=$(node "$bundle" 2>&1 || echo "status $?")
	[ "$output" = "done" ] || fail "the bundle of the format ${target%:*} does not work: $output"
done
