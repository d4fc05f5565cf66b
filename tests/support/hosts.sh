# The network for the client hosts of hosts.py: sourced after skip.sh, before anything is started.
# shellcheck shell=bash
#
# It restarts the script in a network namespace of its own, or skips it.  Members then listen on a bridge.

need_tool ip iproute2
need_namespaces --net
ENSEMBLE_HOST=10.77.0.1
ip link set lo up
ip link add hosts address 02:00:00:00:00:01 up type bridge || skip "cannot create a bridge"
ip address add "$ENSEMBLE_HOST/24" dev hosts
