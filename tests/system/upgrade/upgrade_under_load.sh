#!/usr/bin/env bash
# An upgrade from the latest release, with a hold and a rollback, loses nothing of its five libraries or of Consul clients.
# The ensemble has three voters and a learner.  Agents are upgraded and rolled back too, and other hosts change from HAProxy to the agent.
# test: suite=nightly needs=released-clients
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin need_tool haproxy
export RELEASED_MEMBERS='a b c d' RELEASED_ADAPTERS=yes
exec bash tests/conformance/run.sh -s tests/conformance/upgrade
