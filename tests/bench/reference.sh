# Debian's ZooKeeper and etcd as three members on loopback, for the benchmarks: sourced after tests/support/ensemble.sh.
# shellcheck shell=bash

# Prints three free ports, separated by commas.
three_ports() {
	local list=
	for _ in 1 2 3; do list+=,$(free_port); done
	echo "${list#,}"
}

# start_zookeeper DIRECTORY CLIENT_PORTS [SETTING...]: the processes are MEMBER_PID[zookeeper-0] to [zookeeper-2].
start_zookeeper() {
	local clients members elections name i j
	IFS=, read -ra clients <<<"$2"
	IFS=, read -ra members <<<"$(three_ports)"
	IFS=, read -ra elections <<<"$(three_ports)"
	for i in 0 1 2; do
		name=$1/zookeeper-$i
		mkdir -p "$name/data"
		echo $((i + 1)) >"$name/data/myid"
		printf '%s\n' tickTime=2000 initLimit=10 syncLimit=5 "dataDir=$name/data" "clientPort=${clients[i]}" \
			clientPortAddress=127.0.0.1 admin.enableServer=false "${@:3}" >"$name/zoo.cfg"
		for j in 0 1 2; do echo "server.$((j + 1))=127.0.0.1:${members[j]}:${elections[j]}" >>"$name/zoo.cfg"; done
		ZOO_LOG_DIR=$name ZOOCFGDIR=$name /usr/share/zookeeper/bin/zkServer.sh start-foreground "$name/zoo.cfg" \
			</dev/null >"$name/log" 2>&1 &
		# shellcheck disable=SC2034 # ensemble_cleanup stops them
		MEMBER_PID["zookeeper-$i"]=$!
	done
}

# start_etcd DIRECTORY CLIENT_PORTS
start_etcd() {
	local clients members all='' name i
	IFS=, read -ra clients <<<"$2"
	IFS=, read -ra members <<<"$(three_ports)"
	for i in 0 1 2; do all+=,e$i=http://127.0.0.1:${members[i]}; done
	for i in 0 1 2; do
		name=$1/etcd-$i
		etcd --name "e$i" --data-dir "$name" --initial-cluster "${all#,}" \
			--listen-peer-urls "http://127.0.0.1:${members[i]}" \
			--initial-advertise-peer-urls "http://127.0.0.1:${members[i]}" \
			--listen-client-urls "http://127.0.0.1:${clients[i]}" \
			--advertise-client-urls "http://127.0.0.1:${clients[i]}" </dev/null >"$name.log" 2>&1 &
		# shellcheck disable=SC2034 # ensemble_cleanup stops them
		MEMBER_PID["etcd-$i"]=$!
	done
}
