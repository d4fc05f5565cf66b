#!/usr/bin/env bash
# Commands below `synod lock` and `synod run`: whatever befalls synod, they are gone before anybody else holds.
# shellcheck disable=SC2016,SC2317 # shells of the commands expand their texts; the parts are called by their names
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ps procps
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # one part runs synod as another system user, which cannot read the credentials
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# Gone, or a zombie that nobody has collected yet.
is_dead() {
	local state
	state=$(sed -n 's/^State:\t\(.\).*/\1/p' "/proc/$1/status" 2>/dev/null) || true
	[ -z "$state" ] || [ "$state" = Z ]
}

# A shell with a pipeline, of which a part has gone to another process group: it ignores SIGTERM, and writes
# down when it was seen alive.
# shellcheck disable=SC2016 # its own shell expands it
works='
	cd "$0"
	trap "" TERM
	set -m
	while echo "${EPOCHREALTIME/[.,]/}" >>beats; do sleep 0.02; done | cat &
	echo "$$ $!" >processes
	while :; do sleep 0.02; done'

# befalls NAME SIGNAL front|keeper...: they get it while their command works; then another wants the lock.
befalls() {
	local name=$1 signal=$2 front which process other last next
	shift 2
	mkdir "$out/$name"
	spawn "$name.log" lock --session-timeout 6 "/locks/$name" -- bash -c "$works" "$out/$name"
	front=$pid
	until_true test -s "$out/$name/processes"
	until_true test -s "$out/$name/beats"
	for which in "$@"; do
		case $which in
		front) kill "-$signal" "$front" ;;
		keeper) kill "-$signal" "$(keeper "$front")" ;;
		esac
	done
	next=$(synod lock --wait 60 "/locks/$name" -- bash -c 'echo "${EPOCHREALTIME/[.,]/}"')
	last=$(tail -n 1 "$out/$name/beats")
	[ "$last" -lt "$next" ] || fail "$name: both ran, for $(((last - next) / 1000)) ms at least"
	read -r process other <"$out/$name/processes"
	is_dead "$process" || fail "$name: the command runs"
	is_dead "$other" || fail "$name: what the command has started runs"
	kill -CONT "$front" 2>/dev/null || true
	code=0
	wait "$front" || code=$?
}

front_killed() {
	befalls front-killed KILL front
	[ "$code" = 137 ]
}

keeper_killed() {
	befalls keeper-killed KILL keeper
	[ "$code" = 137 ]
	has "$out/keeper-killed.log" 'was killed: the command was stopped'
}

front_stopped() {
	befalls front-stopped STOP front
	[ "$code" = 6 ]
	has "$out/front-stopped.log" 'may have been lost'
}

keeper_stopped() {
	befalls keeper-stopped STOP keeper
	[ "$code" = 6 ]
	has "$out/keeper-stopped.log" 'may have been lost'
}

# A program that runs with the rights of its owner is not told of its parent's death by the system.
set_uid() {
	local user=65534 programs
	programs=$(mktemp -d /tmp/synod-XXXXXX)
	cp "$(command -v sleep)" "$programs/sleep"
	chmod 755 "$programs"
	chmod 4755 "$programs/sleep"
	if [ "$(id -u)" != 0 ] || [ "$(setpriv --reuid "$user" "$(command -v id)" -u)" != "$user" ] ||
		! setpriv --reuid "$user" --clear-groups test -x "$SYNOD_BIN/synod"; then
		skip_part "no other user can run synod here"
	else
		setpriv --reuid "$user" --clear-groups "$SYNOD_BIN/synod" lock --session-timeout 6 /locks/set-uid -- \
			"$programs/sleep" 1000 2>"$out/set-uid" &
		pid=$!
		until_true is_held /locks/set-uid
		until_true keeper "$(keeper "$pid")"
		process=$(keeper "$(keeper "$pid")")
		until_true has "/proc/$process/cmdline" 1000
		kill -KILL "$pid"
		exits 0 synod lock --wait 60 /locks/set-uid -- true
		is_dead "$process"
	fi
	rm -r "$programs"
}

is_held() {
	synod locks "$1" | grep -q ' holds '
}

# Signals that end a program by default are passed on, and what nohup has set stays so.
other_signals() {
	spawn alarm lock /locks/alarm -- bash -c 'trap "exit 9" ALRM; echo ready; while :; do sleep 0.02; done'
	until_true has "$out/alarm" ready
	kill -ALRM "$pid"
	ends 9 "$pid"
	nohup "$SYNOD_BIN/synod" lock /locks/nohup -- sh -c 'echo ready; exec sleep 100' >"$out/nohup" 2>&1 </dev/null &
	pid=$!
	until_true has "$out/nohup" ready
	kill -HUP "$pid"
	sleep 0.5
	is_held /locks/nohup
	kill -TERM "$pid"
	ends 143 "$pid"
}

# What has made a session of its own is left when the command has ended by itself: a lock may be there to
# start a service once.
daemons() {
	exits 137 synod lock --kill-after 0.2 /locks/daemons -- bash -c "setsid sleep 100 & echo \$! >'$out/daemon'; sleep 100 &
		echo \$! >'$out/job'; until [ \"\$(ps -o sid= \$(cat '$out/daemon') | tr -d ' ')\" = \$(cat '$out/daemon') ]; do
		sleep 0.02; done"
	is_dead "$(cat "$out/job")" || fail "a job of the command runs on"
	! is_dead "$(cat "$out/daemon")" || fail "a daemon was killed"
	kill "$(cat "$out/daemon")"
}

# Nobody reads its messages, as when a pager is stopped: it stays registered, and stops when told to.
unread_log() {
	local fifo
	mkfifo "$out/fifo"
	exec {fifo}<>"$out/fifo"
	head -c 65536 /dev/zero >&"$fifo" # it is full
	"$SYNOD_BIN/synod" run --service unread-log --port 1 --id a --session-timeout 1 \
		--check "cmd:test ! -e '$out/ill'" --check-interval 0.1 -- sleep 100 2>&"$fifo" &
	pid=$!
	until_true synod resolve unread-log
	touch "$out/ill"
	until_true synod resolve unread-log --health critical
	rm "$out/ill"
	until_true synod resolve unread-log
	kill -TERM "$pid"
	ends 143 "$pid"
	exec {fifo}<&-
}

# As process 1 of a container it collects orphans, and ends when it is told to.
container() {
	local isolated=(unshare --pid --fork --kill-child --mount-proc)
	[ "$(id -u)" = 0 ] || isolated+=(--user --map-root-user)
	"${isolated[@]}" true || {
		skip_part "no namespaces here"
		return
	}
	"${isolated[@]}" "$SYNOD_BIN/synod" run --service container --port 1 -- bash -c '
		for i in {1..20}; do (setsid sleep 0.1 &) ; done
		for i in {1..200}; do
			sleep 0.1
			[ "$(ps -eo stat,comm | grep -c sleep)" -gt 1 ] || exit 5
		done
		ps -ef' >"$out/orphans" 2>&1 &
	ends 5 "$!"
	# The group of the shell is one of outside there: signals reach the command all the same.
	exits 9 "${isolated[@]}" bash -c '
		"$SYNOD_BIN/synod" lock /locks/sandbox -- \
			bash -c "trap \"exit 9\" TERM; echo ready; while :; do sleep 0.02; done" >"$0" &
		until grep -q ready "$0"; do sleep 0.02; done
		kill -TERM "$!"
		wait "$!"' "$out/sandbox"
	"${isolated[@]}" bash -c 'exec "$SYNOD_BIN/synod" watch -r --initial /' >"$out/init" 2>&1 &
	pid=$!
	until_true has "$out/init" 'state'
	kill -TERM "$(keeper "$pid")"
	ends 143 "$pid"
}

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS SYNOD_BIN
base=$ENSEMBLE_DIR
parts_start front_killed keeper_killed front_stopped keeper_stopped set_uid other_signals daemons unread_log container
parts_wait
