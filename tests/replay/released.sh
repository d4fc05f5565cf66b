# Builds apply.c with the state machine of a release: sourced, not run.
# shellcheck shell=bash
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

# build_released_apply VERSION PROGRAM: after released_build VERSION.
build_released_apply() {
	local build=${RELEASED_BIN[$1]}
	local archives=("$build"/lib/{namespace,shared}.a)
	[ ! -e "$build/lib/consul.a" ] || archives+=("$build/lib/consul.a")
	# shellcheck disable=SC2086 # both variables hold several words
	${CC:-cc} -std=c11 -D_GNU_SOURCE -O1 -I"$RELEASES/$1" -I"$build/gen" -o "$2" tests/replay/apply.c \
		-Wl,--start-group "${archives[@]}" -Wl,--end-group \
		-lsqlite3 -lsodium ${SHARED_LIBS:--lmsgpackc -lxxhash -lssl -lcrypto} -lm -pthread
}
