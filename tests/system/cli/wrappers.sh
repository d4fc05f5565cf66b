#!/usr/bin/env bash
# Jobs are as safe under `synod lock`, `elect` and `run` as under flock, which runs the same jobs as a control.
# shellcheck disable=SC2016,SC2317 # the jobs' shells expand their scripts; the parts are called by name
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# use WRAPPER [OPTION...]: enters a new directory, and sets the array `wrapper` and the `name` of its lock or service.
use() {
	cd "$(mktemp -d "$out/XXXXXX")"
	name=job-${PWD##*/}
	name=${name,,}
	case $1 in
	flock) wrapper=(flock --no-fork lock) ;;
	lock | elect) wrapper=("$SYNOD_BIN/synod" "$@" --value a --session-timeout 60 "/$name" --) ;;
	run) wrapper=("$SYNOD_BIN/synod" "$@" --service "$name" --port 1 --reload-signal HUP --) ;;
	watch) wrapper=("$SYNOD_BIN/synod" watch --from "$revision" -n 1 /watched --) ;;
	esac
}

# start SCRIPT: runs it under the wrapper, whose ID becomes $pid, until it creates the file `ready`.
start() {
	env --default-signal=HUP "${wrapper[@]}" bash -c "echo \$\$ >command; $1" 2>log &
	pid=$!
	until_true test -e ready
}

await_go() { until [ -e go ] || [ ! -e command ]; do sleep 0.1; done; }
export -f await_go

# has_exited FILE: no thread is left of the process whose ID is in FILE.
has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$(cat "$1")"/task/*/status; }

# Ignores SIGTERM, and works in a second thread after the main one has exited.
threaded_job() {
	exec python3 -c 'import ctypes, os, pathlib, signal, threading, time
def work():
    while "State:\tZ" not in pathlib.Path("/proc/self/status").read_text():
        time.sleep(0.02)
    pathlib.Path("worker").write_text(str(os.getpid()))
    pathlib.Path("ready").touch()
    while os.path.exists("command"):
        time.sleep(0.1)
    os._exit(0)
signal.signal(signal.SIGTERM, signal.SIG_IGN)
threading.Thread(target=work).start()
ctypes.CDLL(None).pthread_exit(None)'
}
export -f threaded_job

is_still_held() {
	case $1 in
	flock) exits 1 flock --nonblock lock true ;;
	run) kill -0 "$pid" ;;
	*) exits 4 synod lock --wait 0 "/$name" -- true ;;
	esac
}

compressor_finishes_under_the_lock() {
	for kind in flock lock elect run; do
		use "$kind" --kill-after 600
		start 'seq 1000 | tee >(await_go; gzip >dump.gz) >dump; touch ready'
		until_true has_exited command
		is_still_held "$kind"
		touch go
		ends 0 "$pid"
		flock lock true
		gzip -dc dump.gz | cmp - dump
	done
}

worker_completes_its_shutdown() {
	for kind in flock lock run; do
		use "$kind" --kill-after 600
		start '(trap "await_go; touch saved; exit" TERM; echo $BASHPID >worker; touch ready; await_go) & wait'
		kill -TERM "$pid"
		[ "$kind" != flock ] || kill -TERM "$(cat worker)"
		until_true has_exited command
		is_still_held "$kind"
		touch go
		ends 143 "$pid"
		flock lock test -e saved
	done
}

reload_reaches_only_the_command() {
	for kind in flock lock elect run; do
		use "$kind"
		start '(await_go; touch survived) &
			for signal in HUP USR1 USR2; do trap "touch $signal" $signal; done
			touch ready; await_go; wait'
		for signal in HUP USR1 USR2; do
			kill "-$signal" "$pid"
			until_true test -e "$signal"
		done
		[ "$kind" != run ] || synod resolve --wait 60 "$name"
		touch go
		ends 0 "$pid"
		test -e survived
	done
	refuses 2 'must be HUP' run --service web --port 1 --reload-signal KILL -- true
}

killed_descendants_are_reported() {
	for kind in lock elect run; do
		use "$kind" -q --kill-after 0.2
		start 'sleep 600 & echo $! >worker; touch ready'
		ends 137 "$pid"
		has log 'were killed'
		until_true has_exited worker
		exits 9 "${wrapper[@]}" sh -c 'sleep 600 & exit 9'
	done
}

interrupted_descendants_are_no_success() {
	for kind in lock run; do
		use "$kind" --kill-after 600
		start 'sleep 600 & touch ready'
		until_true has_exited command
		is_still_held "$kind"
		kill -TERM "$pid"
		ends 143 "$pid"
	done
}

lost_lock_stops_all_descendants() {
	use lock --kill-after 600
	start 'trap "" TERM; sleep 600 & echo $! >worker; setsid sh -c "echo \$\$ >daemon; touch ready; exec sleep 600" &'
	until_true has_exited command
	synod delete "/$name/$(synod ls "/$name")"
	ends 6 "$pid"
	has log 'were killed'
	has_exited worker
	has_exited daemon
}

lost_lock_stops_all_threads() {
	for kind in lock elect; do
		use "$kind"
		start threaded_job
		synod delete -r "/$name"
		until_true has log 'were killed'
		has_exited worker
		ends 6 "$pid"
	done
}

threads_of_descendants_are_killed() {
	for kind in lock run; do
		use "$kind" --kill-after 0.2
		start 'threaded_job & until [ -e ready ]; do sleep 0.1; done'
		ends 137 "$pid"
		[ "$kind" != run ] || until_true has_exited worker
		has_exited worker
	done
}

# A wrapper that is stopped without its command gives up the lock after the session timeout.
stopped_threads_keep_the_lock() {
	use lock
	wrapper=("${wrapper[@]/#60/5}")
	start threaded_job
	kill -STOP "$(cat worker)" "$pid"
	exits 4 synod lock --wait 6 "/$name" -- true
	kill -CONT "$(cat worker)" "$pid"
	rm command
	ends 0 "$pid"
}

# A new session has no job control, so its process group is orphaned.
stopped_process_of_the_caller_gets_no_hangup() {
	for kind in flock lock run watch; do
		use "$kind"
		setsid --wait bash -ec '
			sleep 600 &
			trap "kill -KILL $!" EXIT
			kill -STOP $!
			until grep -q "^State:.T" /proc/$!/status; do sleep 0.02; done
			"$@" sh -c "sleep 0.1 &"
			grep -q "^State:.T" /proc/$!/status' bash "${wrapper[@]}"
	done
}

commands_inherit_the_connection() {
	local members=$SYNOD_ENDPOINTS
	local whoami='cd /; "$SYNOD_BIN/synod" --json access check / | jq -r .user'
	for kind in lock elect run watch; do
		use "$kind"
		[ "$(SYNOD_ENDPOINTS=127.0.0.1:1 "${wrapper[0]}" -e "$members" "${wrapper[@]:1}" printenv SYNOD_ENDPOINTS)" = "$members" ]
		echo "endpoints = $members" >file
		[ -z "${SYNOD_CREDENTIALS:-}" ] || sed -n "s,^\(authority\|certificate\|key\) = ,&${SYNOD_CREDENTIALS%/*}/,p" "$SYNOD_CREDENTIALS" >>file
		[ "$(SYNOD_ENDPOINTS='' SYNOD_TOKEN=other "${wrapper[0]}" --credentials file "${wrapper[@]:1}" sh -c "$whoami")" = "$(sh -c "$whoami")" ]
		# Only an exported login reaches the command.
		[ "$(SYNOD_USER=ann SYNOD_PASSWORD='correct horse' "${wrapper[@]}" sh -c "$whoami")" = ann ]
		SYNOD_PASSWORD='correct horse' "${wrapper[0]}" --user ann "${wrapper[@]:1}" env >variables
		exits 1 grep ^SYNOD_USER= variables
		"${wrapper[0]}" --access-key "$base/a/access.key" "${wrapper[@]:1}" env >variables
		exits 1 grep ^SYNOD_ACCESS_KEY= variables
	done
	# A command that has its own credentials file keeps the endpoints in it.
	use lock
	(unset SYNOD_ENDPOINTS && exits 1 "${wrapper[0]}" --credentials "$OLDPWD/file" "${wrapper[@]:1}" printenv SYNOD_ENDPOINTS)
}

# The file `other` names a port on which no member listens.
own_credentials_beat_inherited_endpoints() {
	local members=$SYNOD_ENDPOINTS stat=("$SYNOD_BIN/synod" stat /)
	for kind in lock run watch; do
		use "$kind"
		wrapper=("${wrapper[0]}" -e "$members" "${wrapper[@]:1}")
		echo 'endpoints = 127.0.0.1:1' >other
		"${wrapper[@]}" "${stat[@]}" --credentials other --timeout 0.2 2>log || true
		has log 'endpoints: 127.0.0.1:1$'
		"${wrapper[@]}" env SYNOD_CREDENTIALS=other "${stat[@]}" --timeout 0.2 2>log || true
		has log 'endpoints: 127.0.0.1:1$'
	done
	sed -n "s,^\(authority\|certificate\|key\) = ,&${SYNOD_CREDENTIALS%/*}/,p" "$SYNOD_CREDENTIALS" | tee -a other >no-endpoints
	# Endpoints that the user has given still override a file, also through two wrappers.
	"${stat[@]}" --credentials other
	synod lock /outer -- "${stat[@]}" --credentials other
	SYNOD_CREDENTIALS=other "${wrapper[@]}" "$SYNOD_BIN/synod" lock /inner -- "${stat[@]}"
	"${wrapper[@]}" "${stat[@]}" --credentials no-endpoints
	# A wrapper's endpoints override its own file under any name, and an inner wrapper passes on its own ensemble.
	SYNOD_CREDENTIALS=other "${wrapper[@]}" "${stat[@]}" --credentials "$PWD/other"
	sed "s/^endpoints = .*/endpoints = $members,$members/" other >inner
	"${wrapper[@]}" "$SYNOD_BIN/synod" --credentials inner lock /inner -- env >variables
	exits 1 grep ^SYNOD_ENDPOINTS= variables
	grep -qx "SYNOD_INHERITED_FILE=$(sed -n 's/^SYNOD_CREDENTIALS=//p' variables)" variables
}

# timeout(1) moves to a process group of its own.
signals_reach_a_command_that_has_left_the_group() {
	for kind in lock watch; do
		use "$kind"
		wrapper+=(timeout 600)
		start 'trap "touch stopped; exit" TERM; touch ready; await_go'
		kill "$pid"
		until_true test -e stopped
		wait "$pid" || true
	done
}

SYNOD_BIN=$(realpath "$SYNOD_BIN")
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
base=$ENSEMBLE_DIR
revision=$(synod put /watched 1 | awk '{ print $2 }')
synod user add ann --file <(echo 'correct horse')
synod access grant ann all /
parts_start compressor_finishes_under_the_lock worker_completes_its_shutdown reload_reaches_only_the_command \
	killed_descendants_are_reported interrupted_descendants_are_no_success lost_lock_stops_all_descendants \
	lost_lock_stops_all_threads threads_of_descendants_are_killed stopped_threads_keep_the_lock \
	stopped_process_of_the_caller_gets_no_hangup commands_inherit_the_connection \
	own_credentials_beat_inherited_endpoints signals_reach_a_command_that_has_left_the_group
parts_wait || fail "see above"

# A member that does not respond is not a holder.
kill -STOP "${MEMBER_PID[a]}"
exits 7 synod lock --wait 0.2 /free -- true
kill -CONT "${MEMBER_PID[a]}"
