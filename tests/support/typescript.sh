# Support for scripts that use the TypeScript client: sourced after skip.sh.  It needs no network.
# shellcheck shell=bash

# All build flavours share what tests/system/typescript/rules.mk builds.
TYPESCRIPT_BUILD=$(realpath -m "${TYPESCRIPT_BUILD:-$SYNOD_BIN/../typescript}")
TYPESCRIPT_PACKAGE=$TYPESCRIPT_BUILD/package
NPM_NAME=$(sed -n 's/^npm-name = //p' etc/release/names.conf)
export NPM_NAME
[ -e "$TYPESCRIPT_PACKAGE/built" ] || skip_without "the TypeScript client" "make typescript-client builds it"
need_tool node "Node.js 26"
