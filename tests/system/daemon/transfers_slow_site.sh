#!/usr/bin/env bash
# Clients behind a slow router do not delay a local client that uses the same interface of the members.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/transfers.sh
. tests/support/transfers.sh
transfers_start
# As with real hardware, packets spend a moment in the queue of the members' interface.
tc qdisc add dev hosts root tbf rate 1gbit burst 16kb latency 50ms

# The link would need over a minute for each of these.  The test lifts its limit once the bystander has been served.
transfers_run current setting:90:0.1:1:router state:18:1:1:router
