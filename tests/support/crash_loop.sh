# Members that crash at a PUT below /poison (tests/crash/injected.c): sourced, after ensemble.sh and cli.sh.
# shellcheck shell=bash

ulimit -c 0
declare -A CRASH_KINDS=() # by member; without one, it applies every command
declare -A CRASHES=()       # counted by supervise

# crashing_start NAME
crashing_start() {
	mkdir -p "$ENSEMBLE_DIR/bin"
	ln -sf "$SYNOD_BIN/synodd-crashing" "$ENSEMBLE_DIR/bin/synodd"
	CRASH_KIND=${CRASH_KINDS[$1]:-} SYNOD_BIN=$ENSEMBLE_DIR/bin member_start "$1"
}

# crash_with KIND NAME...: restart these members, so that each such PUT crashes them in that way.
crash_with() {
	local name
	for name in "${@:2}"; do
		member_stop "$name"
		CRASH_KINDS[$name]=$1 CRASHES[$name]=0
		crashing_start "$name"
	done
}

# supervise COMMAND...: restart the members that have died, as systemd would, and run COMMAND.
supervise() {
	local name
	for name in "${!CRASH_KINDS[@]}"; do
		if [ -n "${MEMBER_PID[$name]}" ] && ! member_runs "$name"; then
			CRASHES[$name]=$((CRASHES[$name] + 1))
			crashing_start "$name"
		fi
	done
	"$@"
}

# have_crashed COUNT NAME...
have_crashed() {
	local name
	for name in "${@:2}"; do
		[ "${CRASHES[$name]}" = "$1" ] || return
	done
}

# are_paused COUNT: so many members report a crash loop.  Sets SLOT.
are_paused() {
	synod status --timeout 2 >"$ENSEMBLE_DIR/status" || true
	SLOT=$(sed -n 's/.*crash loop at slot \([0-9]*\):.*/\1/p' "$ENSEMBLE_DIR/status" | sort -u)
	[ "$(grep -c "crash loop at slot $SLOT:" "$ENSEMBLE_DIR/status")" = "$1" ]
}

# recover NAME STATUS PATTERN OPTION...: `synodd --recover`, which crashes too, ends with STATUS and prints PATTERN.
recover() {
	local status=0
	member_command "$1"
	CRASH_KIND=KILL "$SYNOD_BIN/synodd-crashing" "${MEMBER_COMMAND[@]:1}" --recover "${@:4}" \
		>"$ENSEMBLE_DIR/recovery" 2>&1 </dev/null || status=$?
	if [ "$status" != "$2" ] || ! has "$ENSEMBLE_DIR/recovery" "$3"; then
		fail "--recover ${*:4} ended with status $status: $(cat "$ENSEMBLE_DIR/recovery")"
	fi
}

# has_value NAME PATH VALUE: in the database of that member.
has_value() {
	[ "$(synod -e "${MEMBER_CLIENTS[$1]}" get "$2" --consistency local --timeout 2)" = "$3" ]
}
