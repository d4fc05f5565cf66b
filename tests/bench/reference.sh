# ZooKeeper, etcd, Consul and a second Synod as three members on loopback, for the benchmarks: sourced after tests/support/ensemble.sh.
# shellcheck shell=bash

REFERENCE_PEM=
REFERENCE_CA=

# Makes both systems require mutual TLS from clients and members, with the certificate of Synod's member a.
references_use_tls() {
	REFERENCE_PEM=$ENSEMBLE_DIR/reference.pem REFERENCE_CA=$ENSEMBLE_PKI/a/members.crt
	cat "$ENSEMBLE_PKI"/a/a.{key,crt} >"$REFERENCE_PEM"
}

# zookeeper_port_settings CLIENT_PORT
zookeeper_port_settings() {
	if [ -z "$REFERENCE_PEM" ]; then
		printf '%s\n' "clientPort=$1" clientPortAddress=127.0.0.1
		return
	fi
	printf '%s\n' "secureClientPort=$1" secureClientPortAddress=127.0.0.1 sslQuorum=true \
		serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory \
		ssl{,.quorum}.{"keyStore.location=$REFERENCE_PEM","trustStore.location=$REFERENCE_CA",trustStore.type=PEM}
}

# Prints three free ports, separated by commas.
three_ports() {
	local list=
	for _ in 1 2 3; do list+=,$(free_port); done
	echo "${list#,}"
}

# launch_zookeeper DIRECTORY NAME
launch_zookeeper() {
	local launcher=(/usr/share/zookeeper/bin/zkServer.sh start-foreground)
	[ -z "${ZOOKEEPER_JARS:-}" ] || launcher=(java -cp "$ZOOKEEPER_JARS" org.apache.zookeeper.server.quorum.QuorumPeerMain)
	ZOO_LOG_DIR=$1/$2 ZOOCFGDIR=$1/$2 "${launcher[@]}" "$1/$2/zoo.cfg" </dev/null >>"$1/$2/log" 2>&1 &
	# shellcheck disable=SC2034 # ensemble_cleanup stops it
	MEMBER_PID[$2]=$!
}

# start_zookeeper DIRECTORY CLIENT_PORTS [SETTING...]: the processes are MEMBER_PID[zookeeper-0] to [zookeeper-2].
# They are Debian's ZooKeeper, unless ZOOKEEPER_JARS is the class path of another.
start_zookeeper() {
	local clients members elections name i j
	IFS=, read -ra clients <<<"$2"
	IFS=, read -ra members <<<"$(three_ports)"
	IFS=, read -ra elections <<<"$(three_ports)"
	for i in 0 1 2; do
		name=$1/zookeeper-$i
		mkdir -p "$name/data"
		echo $((i + 1)) >"$name/data/myid"
		printf '%s\n' tickTime=2000 initLimit=10 syncLimit=5 "dataDir=$name/data" \
			"$(zookeeper_port_settings "${clients[i]}")" admin.enableServer=false "${@:3}" >"$name/zoo.cfg"
		for j in 0 1 2; do echo "server.$((j + 1))=127.0.0.1:${members[j]}:${elections[j]}" >>"$name/zoo.cfg"; done
		launch_zookeeper "$1" "zookeeper-$i"
	done
}

# start_etcd DIRECTORY CLIENT_PORTS
start_etcd() {
	local clients members all='' name i scheme=http tls=()
	[ -z "$REFERENCE_PEM" ] ||
		scheme=https tls=(--{,peer-}{{cert,key}"-file=$REFERENCE_PEM","trusted-ca-file=$REFERENCE_CA",client-cert-auth})
	IFS=, read -ra clients <<<"$2"
	IFS=, read -ra members <<<"$(three_ports)"
	for i in 0 1 2; do all+=,e$i=$scheme://127.0.0.1:${members[i]}; done
	for i in 0 1 2; do
		name=$1/etcd-$i
		etcd --name "e$i" --data-dir "$name" --initial-cluster "${all#,}" "${tls[@]}" \
			--listen-peer-urls "$scheme://127.0.0.1:${members[i]}" \
			--initial-advertise-peer-urls "$scheme://127.0.0.1:${members[i]}" \
			--listen-client-urls "$scheme://127.0.0.1:${clients[i]}" \
			--advertise-client-urls "$scheme://127.0.0.1:${clients[i]}" </dev/null >"$name.log" 2>&1 &
		# shellcheck disable=SC2034 # ensemble_cleanup stops them
		MEMBER_PID["etcd-$i"]=$!
	done
}

# start_consul DIRECTORY HTTP_PORTS: the version that .ci/tools.sh installs, without TLS.
start_consul() {
	local clients members gossip name i
	IFS=, read -ra clients <<<"$2"
	IFS=, read -ra members <<<"$(three_ports)"
	IFS=, read -ra gossip <<<"$(three_ports)"
	for i in 0 1 2; do
		name=$1/consul-$i
		consul agent -server -bootstrap-expect 3 -node "c$i" -data-dir "$name" -bind 127.0.0.1 -log-level warn \
			-http-port "${clients[i]}" -server-port "${members[i]}" -serf-lan-port "${gossip[i]}" \
			-retry-join "127.0.0.1:${gossip[(i + 1) % 3]}" -retry-interval 1s -hcl 'disable_update_check = true' \
			-hcl 'ports { serf_wan = -1, dns = -1 }' -hcl 'limits { http_max_conns_per_client = 10000 }' \
			</dev/null >"$name.log" 2>&1 &
		# shellcheck disable=SC2034 # ensemble_cleanup stops them
		MEMBER_PID["consul-$i"]=$!
	done
}

# start_another_synod PROGRAMS MEMBERS [OPTION...]: beside that of ensemble_start, and with the same CAs.
start_another_synod() {
	# shellcheck disable=SC2034 # ensemble.sh reads them
	local SYNOD_BIN=$1 ENDPOINTS ENSEMBLE_PEERS name names
	read -ra names <<<"$2"
	ensemble_ports "${names[@]}" || return
	for name in "${names[@]}"; do member_start "$name" "${@:3}"; done
	ensemble_serves "${names[@]}" && ensemble_secured && ensemble_serves_zookeeper
}

# addresses_of ARRAY MEMBERS: prints their entries of MEMBER_CLIENTS or a similar array, separated by commas.
addresses_of() {
	local -n addresses_of_array=$1
	local name
	for name in $2; do echo "${addresses_of_array[$name]}"; done | paste -sd ,
}

# zookeeper_status PORT
zookeeper_status() {
	if [ -n "$REFERENCE_PEM" ]; then
		echo srvr | timeout 10 openssl s_client -quiet -cert "$REFERENCE_PEM" -connect "127.0.0.1:$1" 2>/dev/null
	else
		(exec 3<>"/dev/tcp/127.0.0.1/$1" && echo srvr >&3 && cat <&3)
	fi
}

# etcd_status PORT
etcd_status() {
	curl -s --noproxy '*' ${REFERENCE_PEM:+--cert "$REFERENCE_PEM" --cacert "$REFERENCE_CA"} \
		"http${REFERENCE_PEM:+s}://127.0.0.1:$1/metrics"
}

# leader_port zookeeper|etcd CLIENT_PORTS: prints that of the leader, once there is one.
leader_port() {
	local port deadline=$((SECONDS + 60))
	while ((SECONDS < deadline)); do
		for port in ${2//,/ }; do
			[[ $("$1_status" "$port" 2>/dev/null) =~ 'Mode: leader'|'etcd_server_is_leader 1' ]] && echo "$port" && return
		done
		sleep 0.2
	done
	fail "$1 has no leader"
}

# warm_up_row rate|time COMMAND...: repeats a turn, which prints its result first, until three in a row have not improved
# on the earlier ones by 5 %.  It starts none after BENCH_WARMUP seconds.  Java compiles the code that runs often.
warm_up_row() {
	local deadline=$((SECONDS + BENCH_WARMUP)) best='' result results=() stagnant=0
	while ((stagnant < 3 && SECONDS < deadline)); do
		result=$("${@:2}") || result=failed # the first turn may be too slow
		result=${result%% *}
		results+=("$result")
		if [ "$result" = failed ]; then
			stagnant=0
		elif [ -z "$best" ] || awk -v kind="$1" -v new="$result" -v best="$best" \
			'BEGIN { exit !(kind == "rate" ? new > 1.05 * best : 1.05 * new < best) }'; then
			best=$result stagnant=0
		else
			stagnant=$((stagnant + 1))
		fi
	done
	((stagnant == 3)) || results+=("(still improving at the limit of BENCH_WARMUP)")
	echo "warm-up: ${results[*]}" >&2
}

# Wait up to 20 s for the background work of the previous turn, which must not slow down the next system.
settle() {
	local before after
	for _ in {1..100}; do
		before=$(awk '/^cpu / { print $5 }' /proc/stat)
		sleep 0.2
		after=$(awk '/^cpu / { print $5 }' /proc/stat)
		((after - before >= 16 * $(nproc))) && return
	done
	return 0
}
