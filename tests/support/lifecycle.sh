# The life-cycle matrix: events that tests/system/lifecycle/*.sh run on one rich state.  Sourced, not run.
# shellcheck shell=bash
#
#     lifecycle_start           three voters a, b, c and the learner l, with the state of tests/lifecycle/fixture.py
#     event TITLE               announce an event, and start a large subtree delete for it to interrupt
#     check [MEMBER]            wait until the running members agree, then run tests/lifecycle/checker.py
#     state COMMAND ARGUMENT... any other command of tests/lifecycle/main.py
#
# To cover a new feature in every event, add it to the fixture, the model and the checker.

ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
need_tool drill ldnsutils

ENSEMBLE_SECURE=yes
ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--tls-passwords on --segment-bytes 1M)
CURRENT=$SYNOD_BIN
OLD_BIN=
EVENT="the start"
STATE_PROCESS=

failure_context() {
	tail -n 12 "$ENSEMBLE_DIR"/*.log
	echo "the last event was $EVENT"
}

lifecycle_cleanup() {
	kill_own TERM "$STATE_PROCESS"
	ensemble_cleanup
}

running_members() {
	local name
	for name in $(printf '%s\n' "${!MEMBER_PID[@]}" | sort); do
		[ -z "${MEMBER_PID[$name]}" ] || echo "$name"
	done
}

state() {
	local reply=
	echo "$*" >&"${STATE[1]}"
	read -r reply <&"${STATE[0]}" || true
	[ "$reply" = ok ] || fail "$*"
}

# Points the command line and the state process at the running members.  None of them may have ended by itself.
members_changed() {
	local name descriptions=() endpoints=''
	for name in $(running_members); do
		member_runs "$name" || fail "member $name has ended"
		endpoints+=,${MEMBER_CLIENTS[$name]}
		descriptions+=("$name,${MEMBER_CLIENTS[$name]},${MEMBER_HTTP[$name]:-},${MEMBER_DNS[$name]:-},${MEMBER_ZOOKEEPER[$name]:-}")
	done
	ENDPOINTS=${endpoints#,}
	export SYNOD_ENDPOINTS=$ENDPOINTS
	state members "${descriptions[@]}"
}

agree() {
	members_listen 90 || fail "a member has not opened its ports"
	members_changed
	poll_synod status --wait 90 >"$ENSEMBLE_DIR/status" 2>&1 || fail "the members do not agree: $(cat "$ENSEMBLE_DIR/status")"
}

event() {
	EVENT=$1
	echo "[$SECONDS s] $EVENT"
	state delete_subtree
}

# shellcheck disable=SC2120 # the name is optional
check() {
	agree
	state check "$@"
}

stop_members() {
	local name
	for name in "$@"; do
		member_stop "$name" || fail "member $name ended with status $?"
	done
}

kill_members() {
	local name
	for name in "$@"; do
		kill -KILL "${MEMBER_PID[$name]}"
	done
	for name in "$@"; do
		wait "${MEMBER_PID[$name]}" 2>/dev/null || true
		MEMBER_PID[$name]=
	done
}

start_members() {
	local name
	for name in "$@"; do
		member_start "$name"
	done
}

# member_field NAME FIELD: from `synod member list --json`; empty if there is no such member.
member_field() {
	local list pattern="\"name\":\"$1\"[^}]*\"$2\":\"([^\"]*)\""
	list=$(poll_synod member list --json) || return
	[[ ! $list =~ $pattern ]] || echo "${BASH_REMATCH[1]}"
}

# member_is NAME STATE: "voter", "learner", or "" for none.
member_is() {
	local found
	found=$(member_field "$1" state) && [ "$found" = "$2" ]
}

# add_member NAME voter|learner
add_member() {
	local command options=()
	[ "$2" = voter ] || options=(--learner)
	command=$(synod -q member add "$1" "127.0.0.1:$(free_port)" "${options[@]}") || fail "member add $1"
	member_join "$1" "$command"
	until_true member_is "$1" "$2"
}

# backup FILE: a backup with a subtree delete in progress.  `state restored FILE` expects its content.
backup() {
	local name leader followers
	for _ in {1..10}; do
		agree
		leader=$(ensemble_leader)
		followers=()
		for name in $(running_members); do
			[ "$name" = "$leader" ] || followers+=("${MEMBER_PID[$name]}")
		done
		state backup_during_delete "$SYNOD_BIN/synod" "$1" "$leader" "${followers[@]}"
		! has_unfinished_delete "$1" || return 0
	done
	fail "no backup has an unfinished delete"
}

has_unfinished_delete() {
	python3 -c 'import sqlite3, sys
sys.exit(not sqlite3.connect(f"file:{sys.argv[1]}?immutable=1", uri=True).execute("SELECT 1 FROM cut").fetchone())' "$1"
}

# restore FILE: replaces the ensemble by the voters a, b and c, restored from a backup.
restore() {
	local name
	# shellcheck disable=SC2046 # names are words
	kill_members $(running_members)
	for name in a b c; do
		rm -rf "${ENSEMBLE_DIR:?}/$name"
		member_start "$name" --restore "$1"
	done
	agree
}

# use_release VERSION: members start with that release until SYNOD_BIN is set to CURRENT.
# shellcheck disable=SC2034 # the variables are for the scripts
use_release() {
	released_build "$1" || skip "the git history does not contain $1"
	OLD_VERSION=$1 OLD_BIN=${RELEASED_BIN[$1]} OLD_LEVEL=${RELEASED_LEVEL[$1]}
	SYNOD_BIN=$OLD_BIN
}

# member_version NAME: prints a release, or "current".  This tree may have the version string of the latest release.
member_version() {
	if [ "/proc/${MEMBER_PID[$1]}/exe" -ef "$OLD_BIN/synodd" ]; then echo "$OLD_VERSION"; else echo current; fi
}

# upgrade NAME...: restarts them with the current programs, one after the other.
upgrade() {
	local name
	for name in "$@"; do
		stop_members "$name"
		start_members "$name"
		agree
		[ "$(member_version "$name")" = current ] || fail "$name still runs $OLD_VERSION"
	done
}

# True if every running member is at the feature level of a new ensemble.
level_is_current() {
	[ "$(poll_synod status --json | grep -o '"level":[0-9]*' | sort -u)" = "\"level\":$CURRENT_LEVEL" ]
}

# release_refuses_data NAME: restarts the member, after the release has failed to start on its data.
release_refuses_data() {
	stop_members "$1"
	member_spawn "$1" "$OLD_BIN/synodd" --name "$1" --peers "$ENSEMBLE_PEERS" --clients "${MEMBER_CLIENTS[$1]}" \
		--data "$ENSEMBLE_DIR/$1"
	until_true eval "! member_runs $1"
	! wait "${MEMBER_PID[$1]}" || fail "$OLD_VERSION has run on the data of this version"
	tail -n 3 "$ENSEMBLE_DIR/$1.log" | grep 'written by synod\|newer' || fail "$OLD_VERSION has failed for another reason"
	start_members "$1"
}

# state_start [VERSION]: the clients that hold and check the state are those of this release, or the current ones.
# shellcheck disable=SC2120 # the version is optional
state_start() {
	local programs=$CURRENT setup=$ENSEMBLE_SYNOD sources=.
	if [ $# != 0 ]; then
		released_build "$1" || skip "the git history does not contain $1"
		programs=${RELEASED_BIN[$1]} setup=${RELEASED_BIN[$1]}/synod sources=$RELEASES/$1
	fi
	coproc STATE {
		SYNOD_LIBRARY=$programs/libsynod.so.1 PYTHONPATH=$sources/client/python:tests/support:tests/zookeeper \
			PYTHONDONTWRITEBYTECODE=1 exec "${SYNOD_PYTHON[@]}" tests/lifecycle/main.py "$programs" "$setup" "$ENSEMBLE_PKI"
	}
	STATE_PROCESS=$!
	trap lifecycle_cleanup EXIT
	members_changed
}

# Members that start from now on serve ZooKeeper's clients.  The test's client sends no pings, so it needs a long timeout.
enable_zookeeper() {
	ENSEMBLE_ZOOKEEPER=yes
	MEMBER_OPTIONS+=(--zookeeper-timeout-max-ms 3600000)
}

# lifecycle_start [VOTER...]
# shellcheck disable=SC2120 # the names are optional
lifecycle_start() {
	[ $# != 0 ] || set -- a b c
	enable_zookeeper
	ensemble_start "$@" || exit 1
	state_start
	add_member l learner
	agree
	state build_core
	state build_gateway_state
	state build_level_2_state
	if level_is_current; then state build_level_9_state; fi
	check
}

# Adds an x509 entry and imported nodes.  The import also raises the revision far above the slot.
build_level_3_state() {
	local port
	port=127.0.0.1:$(free_port)
	member_spawn source "$CURRENT/synodd" --data "$ENSEMBLE_DIR/source" --name source --zookeeper "$port" \
		--peers "source=127.0.0.1:$(free_port)" --clients "127.0.0.1:$(free_port)"
	state build_level_3_state "$port" "$ENSEMBLE_DIR/import"
	kill_members source
	unset 'MEMBER_PID[source]'
}

# A clean stop lets LeakSanitizer check the members.
lifecycle_end() {
	EVENT="the end"
	members_changed
	echo close >&"${STATE[1]}"
	wait "$STATE_PROCESS" || fail "the state process ended with status $?"
	# shellcheck disable=SC2046 # names are words
	stop_members $(running_members)
	echo "[$SECONDS s] the state is as expected after every event"
}
