# Builds the adapters: sourced after skip.sh and sanitizer.sh.
# shellcheck shell=bash disable=SC2034 # the adapters read SYNOD_BIN
#
#     build_adapters DIRECTORY    builds those in ADAPTERS, or all, and writes each one's command line to DIRECTORY/NAME.command

# build_adapter DIRECTORY NAME: call it in a subshell.
build_adapter() {
	report_failures
	ADAPTER_DIR=$1/$2 ADAPTER_COMMAND=()
	mkdir "$ADAPTER_DIR"
	if [ -n "${RELEASED_ADAPTERS:-}" ]; then
		cd "$RELEASES/$LATEST_RELEASE" || exit
		SYNOD_BIN=${RELEASED_BIN[$LATEST_RELEASE]}
	fi
	# shellcheck source=/dev/null
	. "tests/conformance/adapters/$2/adapter.sh"
	printf '%s\n' "${ADAPTER_COMMAND[@]}" >"$ADAPTER_DIR.command"
}

build_adapters() {
	local name
	for name in ${ADAPTERS:-$(ls tests/conformance/adapters)}; do
		build_adapter "$1" "$name" > >(sed "s/^skipped: /skipped part: the $name adapter: /") &
		wait $! || [ $? = 77 ] || fail "cannot build the $name adapter"
	done
	compgen -G "$1/*.command" >/dev/null || skip "no adapter can run on this machine"
}
