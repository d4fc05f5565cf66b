#!/usr/bin/env bash
# Measure HTTP and DNS of one of three members on loopback, load and all on this machine: `make bench-gateways`.
#
#   BENCH_SECONDS  of each run (5)     BENCH_RUNS  of which the median is printed (5)
#   BENCH_PARTS    waiting dns http metrics flood
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}"
: "${BENCH_PARTS:=waiting dns http metrics flood}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/statistics.sh
. tests/bench/statistics.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble

http=$(free_port)
dns=$(free_port)
MEMBER_OPTIONS=(--http off)
ensemble_start a b c || exit 1
member_stop a
MEMBER_OPTIONS=(--http "127.0.0.1:$http" --dns "127.0.0.1:$dns")
member_start a
ensemble_agrees 30 || exit 1
export SYNOD_ENDPOINTS=$ENDPOINTS
doors=$ENSEMBLE_DIR/doors
"${CC:-cc}" -O2 -std=c23 -D_GNU_SOURCE -o "$doors" tests/bench/doors.c || exit 1

# measure TITLE ARGUMENT...
measure() {
	local title=$1
	shift
	printf '%-52s %s\n' "$title" "$(for ((run = 0; run < BENCH_RUNS; run++)); do "$doors" "$@" || exit 1; done | median_and_range)"
}

register() {
	python3 - "$http" "$1" "$2" <<'PYTHON'
import http.client, json, sys, threading
port, name, count = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
def some(first):
    door = http.client.HTTPConnection("127.0.0.1", port)
    for i in range(first, count, 32):
        service = name + (str(i) if count > 100 else "")
        door.request("PUT", "/v1/agent/service/register", json.dumps(
            {"Name": service, "ID": f"{name}-{i}", "Address": f"10.0.{i // 250}.{i % 250}", "Port": 80}))
        answer = door.getresponse()
        assert answer.status == 200, answer.read()
        answer.read()
threads = [threading.Thread(target=some, args=(i,)) for i in range(32)]
for thread in threads: thread.start()
for thread in threads: thread.join()
PYTHON
}

memory_kib() {
	awk '/^VmRSS/ { print $2 }' "/proc/${MEMBER_PID[a]}/status"
}

# A member may still be closing the connections of the last run, and would refuse as many again.
await_closed_connections() {
	local deadline=$((SECONDS + 60))
	until [ "$(find "/proc/${MEMBER_PID[a]}/fd" | wc -l)" -lt 500 ]; do
		[ "$SECONDS" -lt "$deadline" ] || { echo "the member keeps closed connections" >&2; return 1; }
		sleep 0.1
	done
}

# measure_waiting wait|watch: the memory is that of the first run after a start, since later ones find it freed.
measure_waiting() {
	local before during each count=5000
	for ((run = 0; run < BENCH_RUNS; run++)); do
		await_closed_connections || exit 1
		# Every run writes the same value, and an unchanged key wakes no query.
		curl -fsS -X PUT -d reset "http://127.0.0.1:$http/v1/kv/waited" >/dev/null || exit 1
		before=$(memory_kib)
		coproc "$doors" "$1" "$http" waited "$count"
		local pid=$COPROC_PID
		read -r _ <&"${COPROC[0]}" || exit 1
		during=$(memory_kib)
		: "${each:=$(((during - before) * 1024 / count))}"
		echo >&"${COPROC[1]}"
		read -r line <&"${COPROC[0]}"
		wait "$pid" || exit 1
		echo "$(grep -o '[0-9]* us' <<<"$line") until the last of $count was told; $each bytes each"
	done >"$ENSEMBLE_DIR/waiting"
	median_and_range <"$ENSEMBLE_DIR/waiting"
}

measure_metrics() {
	for _ in {1..21}; do
		curl -fsS -o /dev/null -w '%{time_starttransfer} %{time_total} s, %{size_download} bytes\n' "http://127.0.0.1:$http$1"
	done | median_and_range
}

# COUNT event streams that are told every change, and read it.
streams() {
	exec python3 - "$http" "$1" <<'PYTHON'
import selectors, socket, sys
port, count = int(sys.argv[1]), int(sys.argv[2])
selector = selectors.DefaultSelector()
for _ in range(count):
    stream = socket.create_connection(("127.0.0.1", port))
    stream.sendall(b"GET /v1/watch?recurse&data HTTP/1.1\r\nHost: localhost\r\n\r\n")
    selector.register(stream, selectors.EVENT_READ)
while True:
    for key, _ in selector.select():
        assert key.fileobj.recv(1 << 20), "a stream has ended"
PYTHON
}

p99_beside() {
	local load
	"$@" >/dev/null &
	load=$!
	"$SYNOD_BIN/synod" -q bench mixed --outstanding 1 --connections 1 --seconds "$BENCH_SECONDS" | sed -n 2p
	kill "$load" 2>/dev/null
	wait "$load"
}

for part in $BENCH_PARTS; do
	case $part in
	waiting)
		printf 'blocking queries: '
		measure_waiting wait
		member_stop a
		member_start a
		ensemble_agrees 30 || exit 1
		printf 'event streams: '
		measure_waiting watch
		;;
	dns)
		register web 3
		measure 'DNS, 3 instances' dns "$dns" _web._tcp.service.synod "$BENCH_SECONDS" 64
		;;
	http)
		curl -fsS -X PUT -d "$(head -c 256 /dev/zero | tr '\0' x)" "http://127.0.0.1:$http/v1/tree/read" >/dev/null
		measure 'GET, 64 connections' GET "$http" "/v1/tree/read" "$BENCH_SECONDS" 64
		measure 'PUT, 64 connections' PUT "$http" "/v1/tree/written" "$BENCH_SECONDS" 64
		;;
	metrics)
		register service 10000
		for path in /metrics /metrics/services; do
			echo "$path with 10,000 services: $(measure_metrics "$path")"
		done
		;;
	flood)
		echo "mixed calls of a native client: $(p99_beside sleep 60)"
		echo "beside DNS: $(p99_beside "$doors" dns "$dns" _web._tcp.service.synod 60 256)"
		echo "beside Consul's GET: $(p99_beside "$doors" GET "$http" "/v1/health/service/web" 60 256)"
		echo "beside 500 event streams: $(p99_beside streams 500)"
		echo "beside GET: $(p99_beside "$doors" GET "$http" "/v1/tree/read" 60 256)"
		echo "beside PUT: $(p99_beside "$doors" PUT "$http" "/v1/tree/written" 60 256)"
		;;
	esac
done
