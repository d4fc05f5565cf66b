#!/usr/bin/env bash
# Checks the console's modules against their JSDoc types.  Nothing is compiled.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool tsc node-typescript
tsc --project server/gateway/rest/console/jsconfig.json
