#!/usr/bin/env bash
# A member and what surrounds it: a log that nobody reads, closed standard descriptors, few open files,
# a log file that cannot be written, a crash.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
place=$(mktemp -d)
crowd=()
cleanup() {
	# Of what was started only what still runs: the number of one that has ended may be another's.
	mapfile -t -O "${#crowd[@]}" crowd < <(jobs -pr)
	[ "${#crowd[@]}" = 0 ] || kill -KILL "${crowd[@]}" 2>/dev/null || true
	rm -rf "$place"
}
trap cleanup EXIT
PATH=$SYNOD_BIN:$PATH

# address FILE: the address for clients, once the log in FILE names it.
address() {
	local found=
	for _ in {1..600}; do
		found=$(sed -n 's/.* started: .*clients=\([^ ]*\) .*/\1/p' "$1" 2>/dev/null) || true # there soon
		[ -z "$found" ] || break
		sleep 0.1
	done
	[ -n "$found" ] || fail "no member has started: $(cat "$1")"
	echo "$found"
}

own=(--clients 127.0.0.1:0 --listen 127.0.0.1:0 --segment-bytes 1M)

# Standard error is a pipe that is read until the member has started, and then no more.
mkfifo "$place/pipe"
exec 9<>"$place/pipe"
synodd --data "$place/a" --log-level debug "${own[@]}" 2>"$place/pipe" 9>&- &
pid=$!
while read -r -t 60 line <&9; do
	echo "$line" >>"$place/a.log"
	[[ $line != *" started: "* ]] || break
done
SYNOD_ENDPOINTS=$(address "$place/a.log")
export SYNOD_ENDPOINTS
timeout 1 dd if=/dev/zero of="$place/pipe" bs=1 count=70000 oflag=nonblock 2>/dev/null || true
for i in {1..20}; do
	synod --timeout 20 put "/blocked-$i" "$i" -q || fail "a member with a blocked log does not answer"
done
kill -HUP "$pid"
kill -TERM "$pid"
wait "$pid" || fail "a member with a blocked log ended with status $?"
exec 9>&-

# Without standard descriptors, and with a log in a file, which has the end of the story.
: >"$place/b.log"
synodd --data "$place/a" --log-file "$place/b.log" "${own[@]}" <&- >&- 2>&- &
pid=$!
SYNOD_ENDPOINTS=$(address "$place/b.log")
[ "$(synod get /blocked-20)" = 20 ] || fail "a member without standard descriptors has lost its data"
kill -ABRT "$pid"
status=0
wait "$pid" 2>/dev/null || status=$?
[ "$status" = 134 ] || fail "SIGABRT gave status $status"

status=0
synodd --data "$place/a" --log-file "$place/none/log" "${own[@]}" 2>"$place/out" || status=$?
[ "$status" = 1 ] || fail "a log that cannot be written gave status $status"
grep -q "none/log: No such file or directory" "$place/out" || fail "$(cat "$place/out")"

# A reload names the changed settings of every kind, except those that an option overrides.
printf 'site = frankfurt\ndns_ttl = 1\ncheck_networks = 10.0.0.0/8\n' >"$place/conf"
JOURNAL_STREAM=1:1 synodd -f "$place/conf" --data "$place/a" "${own[@]}" 2>"$place/reload.log" &
pid=$!
address "$place/reload.log" >/dev/null
reload_logs() {
	kill -HUP "$pid"
	for _ in {1..600}; do
		! grep -q "^[0-9].* $1" "$place/reload.log" || return 0
		sleep 0.1
	done
	fail "the reload did not log '$1': $(cat "$place/reload.log")"
}
printf '%s\n' 'dns_ttl = 257' 'check_networks = 10.0.0.0/9' 'tls_passwords = on' 'log_level = debug' \
	'segment_bytes = 2M' 'heartbeat_ms = 50' >"$place/conf"
reload_logs 'need a restart: site, log_level, tls_passwords, check_networks, dns_ttl$'
printf 'data = %s\n' 1 2 >"$place/conf"
reload_logs 'a restart would fail: .*data is set twice'
kill -TERM "$pid"
wait "$pid" || fail "after reloading an invalid file, the member ended with status $?"

# relative_paths COUNT TEXT [OPTION...]: the check of a file with TEXT warns of COUNT relative paths.
relative_paths() {
	printf '%b\n' "$2" >"$place/conf"
	(synodd -n -f "$place/conf" "${@:3}") >"$place/out" 2>&1 || grep -q 'start the syslog daemon' "$place/out"
	[ "$(grep -c 'warning: .* relative to the working' "$place/out")" = "$1" ] || fail "$(cat "$place/out")"
}
relative_paths 3 'data = data\nlog_file = log\naudit = false'
relative_paths 0 "data = \"\${SYNOD_CONFIG_DIR}/new\"\naudit = syslog" --log-file log
relative_paths 1 'audit = off' --data new --audit false

# More clients than a member may open files: some are refused and told so, the others are served.
(ulimit -n 80 && exec synodd --data "$place/a" "${own[@]}" 2>"$place/c.log") &
pid=$!
SYNOD_ENDPOINTS=$(address "$place/c.log")
grep -q "warning synod: accepting at most [0-9]* clients instead of connections_max (10000)" "$place/c.log" ||
	fail "nothing in the log says how few clients there is room for: $(cat "$place/c.log")"
for i in {1..40}; do
	synod watch --timeout 60 "/crowd-$i" >/dev/null 2>"$place/watch-$i" &
	crowd+=("$!")
	disown
done
for _ in {1..300}; do
	status=0
	synod --timeout 1 ls / >"$place/out" 2>&1 || status=$?
	! grep -q "reached its connection limit" "$place/out" || break # not for another reason, as a busy machine
	sleep 0.1
done
[ "$status" != 0 ] || fail "there was room for everybody, so nothing was tested"
grep -q "reached its connection limit" "$place/out" || fail "the client was not told why: $(cat "$place/out")"
kill -KILL "${crowd[@]}" 2>/dev/null || true
crowd=()
synod --timeout 60 put /after-the-crowd 1 -q || fail "the member does not recover from a crowd"
kill -TERM "$pid"
wait "$pid" || fail "after a crowd the member ended with status $?"

# Where there are fewer threads than a member needs it says so: some libraries crash or hang.
if have_root "the thread limit"; then
	chmod 711 "$place"
	install -m 755 "$SYNOD_BIN/synodd" "$place/synodd"
	install -d -o 1235 "$place/few"
	status=0
	timeout -k 1 20 prlimit --nproc=20 setpriv --reuid 1235 --regid 1235 --clear-groups "$place/synodd" \
		--data "$place/few" "${own[@]}" 2>"$place/out" || status=$?
	[ "$status" = 1 ] || fail "with few threads the status was $status: $(cat "$place/out")"
	grep -q "can create only [0-9]* more threads\?, but a member needs" "$place/out" || fail "$(cat "$place/out")"
fi

# nng starts threads for each CPU of the host.  The number that the member asks for must be enough.
on_large_host() {
	# shellcheck disable=SC2016 # the inner shell expands them
	exec unshare --mount sh -c 'mount --bind "$0" /sys/devices/system/cpu/online && exec "$@"' "$place/cpus" \
		prlimit --nproc="$1" setpriv --reuid 1235 --regid 1235 --clear-groups "$place/synodd" --data "$place/few" "${own[@]}"
}
if have_root "a host with 96 CPUs" && have_namespaces "a host with 96 CPUs" --mount; then
	echo 0-95 >"$place/cpus"
	chmod 644 "$place/cpus"
	! (on_large_host 20) 2>"$place/out" || fail "the member started with 20 threads"
	needed=$(grep -m 1 -oP 'a member needs \K[0-9]+(?= on a host with 96 CPUs)' "$place/out") || fail "$(cat "$place/out")"
	on_large_host $((needed + 1)) 2>"$place/large.log" &
	pid=$!
	synod -q -e "$(address "$place/large.log")" put /large host || fail "$needed threads: $(cat "$place/large.log")"
	kill -TERM "$pid"
	wait "$pid" || fail "on a large host the member ended with status $?"
fi

# Process 1 of a container ends when it is asked to from within, and buries orphans.
in_container() { nsenter -t "$pid" -p -m "$@"; }

if have_namespaces "running as process 1 and restoring its backup" --pid --mount-proc --fork && have_tool pgrep procps; then
	unshare --pid --fork --kill-child --mount-proc synodd --data "$place/a" "${own[@]}" 2>"$place/d.log" &
	outside=$!
	SYNOD_ENDPOINTS=$(address "$place/d.log")
	pid=$(pgrep -P "$outside")
	in_container sh -c 'sleep 0.1 & exec true'
	for _ in {1..300}; do
		pgrep -P "$pid" >/dev/null || break
		sleep 0.1
	done
	! pgrep -P "$pid" >/dev/null || fail "a member that is process 1 keeps zombies"
	synod backup -q "$place/backup"
	in_container kill -TERM 1
	wait "$outside" || fail "as process 1 a member ended with status $?: $(cat "$place/d.log")"
	grep -q " stopped$" "$place/d.log" || fail "as process 1 a member ended without a word: $(cat "$place/d.log")"
fi

# What root restores into a new directory belongs to whom the one around it belongs to.
if [ -e "$place/backup" ]; then
	install -d -m 700 -o 1234 -g 1234 "$place/his"
	synodd --data "$place/his/data" --restore "$place/backup" "${own[@]}" 2>"$place/e.log" &
	pid=$!
	SYNOD_ENDPOINTS=$(address "$place/e.log")
	[ "$(synod get /after-the-crowd)" = 1 ] || fail "nothing was restored"
	[ -z "$(find "$place/his" ! -user 1234)" ] || fail "not his: $(find "$place/his" ! -user 1234 -ls)"
	kill -TERM "$pid"
	wait "$pid" || fail "after a restore the member ended with status $?"
fi

# A name that is the machine's own, and leads to loopback there.
if have_namespaces "a private hosts file" --mount; then
	printf '127.0.0.1 localhost\n127.0.1.1 me.example\n' >"$place/hosts"
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare --mount --fork --kill-child sh -c 'mount --bind "$0" /etc/hosts && exec synodd "$@"' "$place/hosts" \
		--data "$place/named" "${own[@]}" --clients me.example:0 2>"$place/i.log" &
	address "$place/i.log" >/dev/null
	for _ in {1..300}; do
		! grep -q "me.example:[0-9]* resolves to the loopback address 127.0.1.1:[0-9]*" "$place/i.log" || break
		sleep 0.1
	done
	grep -q "or set clients to" "$place/i.log" || fail "nobody is told that a name leads to loopback: $(cat "$place/i.log")"
fi

# A large database of the first release gets its checksums also where only the data directory can be written to.
if ! released_build 0.1.0; then
	skip_part "the history does not contain release 0.1.0"
elif have_namespaces "a read-only /tmp" --mount; then
	"${RELEASED_BIN[0.1.0]}/synodd" --data "$place/old" --name a "${own[@]}" 2>"$place/f.log" &
	pid=$!
	SYNOD_ENDPOINTS=$(address "$place/f.log")
	head -c 1000000 /dev/zero >"$place/much"
	for i in {1..70}; do "${RELEASED_BIN[0.1.0]}/synod" put -q "/much-$i" <"$place/much"; done
	kill -TERM "$pid"
	wait "$pid"
	synodd --data "$place/old" --name a "${own[@]}" 2>"$place/h.log" & # the feature level rises
	pid=$!
	SYNOD_ENDPOINTS=$(address "$place/h.log")
	synod put -q /new 1
	kill -TERM "$pid"
	wait "$pid"
	cp "$SYNOD_BIN/synodd" "$place/old/"
	# The sanitizer's usual log may be below /tmp too.
	# shellcheck disable=SC2016 # the inner shell expands them
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:log_path=stderr \
		unshare --mount --fork --kill-child sh -c 'mount --bind "$0" /mnt && mount -t tmpfs -o ro none /tmp &&
		mount -t tmpfs -o ro none /var/tmp && cd /tmp && exec env -u TMPDIR /mnt/synodd --data /mnt --name a "$@"' \
		"$place/old" "${own[@]}" 2>"$place/g.log" &
	address "$place/g.log" >/dev/null
	grep -q "adding checksums" "$place/g.log" || fail "nothing was written anew: $(cat "$place/g.log")"
	! grep "has no checksums" "$place/g.log" || exit 1
fi
