#!/usr/bin/env bash
# The kinds of programs that people write, side by side, while the leader is killed twice: each goes on,
# loses nothing, and ends well.  They are in tests/system/library/programs, one file each.
# test: suite=nightly
set -eu
: "${SYNOD_BIN:?names the directory of libsynod.so}" "${CC:=cc}" "${CXX:=c++}"
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
pkg-config --exists libuv || skip_without libuv libuv1-dev
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
programs=$SYNOD_BIN/programs
mkdir -p "$programs"

# build COMPILER SOURCE NAME OPTION...: against what is installed: the public headers and libsynod.so.
build() {
	local compiler=$1 source=tests/system/library/programs/$2 name=$programs/$3
	shift 3
	# shellcheck disable=SC2086 # words are meant
	$compiler "${SANITIZER_FLAGS[@]}" -Wall -Wextra -Werror -pthread -I. -I"$SYNOD_BIN/include" -o "$name" "$source" "$@" \
		"$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN" -ldl
}

c="$CC -std=c23 -D_GNU_SOURCE"
building=()
for name in event_loop prefork workers signals once many_handles; do
	build "$c" "$name.c" "$name" &
	building+=($!)
done
build "$c" plugin.c plugin.so -shared -fPIC &
building+=($!)
$CC "${SANITIZER_FLAGS[@]}" -std=c23 -D_GNU_SOURCE -Wall -Wextra -Werror -o "$programs/plugin_host" \
	tests/system/library/programs/plugin_host.c -ldl &
building+=($!)
build "$c" libuv.c libuv -luv &
building+=($!)
build "$CXX -std=c++23" cplusplus.cc cplusplus &
building+=($!)
for pid in "${building[@]}"; do wait "$pid"; done

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python
declare -A running=()

# run NAME COMMAND...: its work is seen at the node /progress/NAME.
run() {
	local name=$1
	shift
	timeout 250 "$@" >"$ENSEMBLE_DIR/$name.out" 2>&1 &
	running[$name]=$!
}

# Again and again, as on several machines.
every_moment() {
	local status
	while [ "$("$SYNOD_BIN/synod" get /over 2>/dev/null)" != yes ]; do
		status=0
		"$programs/once" || status=$?
		[ "$status" = 0 ] || [ "$status" = 3 ] || return 1
	done
}
export -f every_moment
export SYNOD_BIN programs

run epoll "$programs/event_loop" epoll
run poll "$programs/event_loop" poll
run libuv "$programs/libuv"
run prefork "$programs/prefork"
run plugin "$programs/plugin_host" "$programs/plugin.so"
run workers "$programs/workers" workers
run signals "$programs/signals"
run once bash -euc every_moment
run many_handles "$programs/many_handles"
run cplusplus "$programs/cplusplus"
run python "${SYNOD_PYTHON[@]}" tests/system/library/programs/python.py

program_failed() {
	fail "$1: $2; its output: $(tail -n 20 "$ENSEMBLE_DIR/$1.out")"
}

# Each node below /progress, with the revision of its last change.
versions() {
	"$SYNOD_BIN/synod" ls -l /progress | awk 'NR > 1 { print $1, $2 }' | sort
}

# Until each program has done more than it had.
all_go_on() {
	local before name idle
	before=$(versions 2>/dev/null)
	for _ in {1..300}; do
		for name in "${!running[@]}"; do
			kill -0 "${running[$name]}" 2>/dev/null || program_failed "$name" "it has ended"
		done
		idle=$(comm -12 <(echo "$before") <(versions))
		[ -n "$idle" ] || [ "$(versions | wc -l)" != "${#running[@]}" ] || return 0
		sleep 0.1
	done
	program_failed "${idle%% *}" "it does not go on"
}

all_go_on
for _ in 1 2; do
	leader=$(ensemble_leader)
	member_kill "$leader"
	all_go_on
	member_start "$leader"
done
"$SYNOD_BIN/synod" put /over yes -q
for name in "${!running[@]}"; do
	status=0
	wait "${running[$name]}" || status=$?
	unset "running[$name]"
	[ "$status" = 0 ] || program_failed "$name" "exit status $status"
	echo "$name: went on and ended well"
done
