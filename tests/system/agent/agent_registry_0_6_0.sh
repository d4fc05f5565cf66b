#!/usr/bin/env bash
# agent_registry_versions.sh with the first release that has an agent.
# test: suite=nightly subject=upgrade
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
OLD_VERSION=0.6.0 exec tests/system/agent/agent_registry_versions.sh
