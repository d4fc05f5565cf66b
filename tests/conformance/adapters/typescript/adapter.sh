# The adapter of the npm package, which `make typescript-client` has compiled.
# shellcheck shell=bash disable=SC2034 # run.sh reads ADAPTER_COMMAND

# shellcheck source=tests/support/typescript.sh
. tests/support/typescript.sh

ADAPTER_COMMAND=("$(command -v node)" "$TYPESCRIPT_PACKAGE/dist-test/adapter.js")
