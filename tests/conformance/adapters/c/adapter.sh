# Builds the adapter of libsynod, against the public headers and the shared library only.
# shellcheck shell=bash
# shellcheck disable=SC2034 # run.sh uses the command

need_tool "${CC:-cc}" gcc
"${CC:-cc}" -std=c23 -D_GNU_SOURCE -Wall -Wextra -Werror -pthread "${SANITIZER_FLAGS[@]}" -I. -I"$SYNOD_BIN/include" \
	-o "$ADAPTER_DIR/adapter" tests/conformance/adapters/c/*.c "$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN" -lcjson
ADAPTER_COMMAND=("$ADAPTER_DIR/adapter")
