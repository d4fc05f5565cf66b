# Members on hosts of their own, behind links with real TCP delay: sourced after ensemble.sh and skip.sh, before anything is started.
# shellcheck shell=bash
# shellcheck disable=SC2004,SC2034 # ensemble.sh declares and reads these variables
#
#     distant_ensemble_start ROUND_TRIP_MS NAME...   like ensemble_start; the script itself is half that far from each member
#     on_host NAME COMMAND...                        run a command on a member's host
#     limit_rate NAME RATE                           limit what a host sends, as in "10mbit"
#
# The delay comes from wirefilter, because not every kernel has netem.  It restarts the script in namespaces of its own, or skips it.

PATH=$PATH:/usr/sbin
need_tool tc iproute2
need_tool vde_switch vde-switch
need_tool wirefilter vde-wirefilter
[ -w /dev/net/tun ] || skip "cannot create tap devices"
need_namespaces --net --pid --fork --kill-child --mount-proc
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add sites up type bridge || skip "cannot create a bridge"
ip address add 10.78.0.254/24 dev sites

on_host() {
	nsenter --net="/run/netns/$1" "${@:2}"
}

member_prefix() {
	MEMBER_PREFIX=(nsenter --net="/run/netns/$1")
}

limit_rate() {
	on_host "$1" tc qdisc replace dev eth0 root tbf rate "$2" burst 16kb latency 50ms
}

# add_host NAME ADDRESS DELAY_MS: the delay applies in each direction.
add_host() {
	local switch=$ENSEMBLE_DIR/switch-$1
	ip netns add "$1"
	ip -batch - <<-END
		link add site-$1 up type bridge
		link add host-$1 master site-$1 up type veth peer name eth0 netns $1
		tuntap add near-$1 mode tap
		tuntap add far-$1 mode tap
		link set near-$1 master site-$1 txqueuelen 10000 up
		link set far-$1 master sites txqueuelen 10000 up
	END
	ip -n "$1" -batch - <<-END
		link set lo up
		link set eth0 up
		address add $2/24 dev eth0
		route change 10.78.0.0/24 dev eth0 congctl cubic
	END
	vde_switch --daemon --hub --tap "near-$1" --sock "$switch" </dev/null >"$switch.out" 2>&1
	setsid -f sh -c "sleep infinity | wirefilter -v '$switch:tap://far-$1' -d $3" </dev/null >>"$switch.out" 2>&1
}

distant_ensemble_start() {
	local name number=0
	ensemble_prepare
	for name in "${@:2}"; do
		add_host "$name" "10.78.0.$((++number))" $((($1 + 3) / 4))
		MEMBER_CLIENTS[$name]=10.78.0.$number:7400
		ENSEMBLE_PEERS+=${ENSEMBLE_PEERS:+,}$name=10.78.0.$number:7401
		ENDPOINTS+=${ENDPOINTS:+,}${MEMBER_CLIENTS[$name]}
	done
	ensemble_certificates "${@:2}"
	for name in "${@:2}"; do
		member_start "$name"
	done
	PROCESS_PORTS=() # they are not in this namespace
	ensemble_serves "${@:2}" && ensemble_secured
}
