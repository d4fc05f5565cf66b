#!/usr/bin/env bash
# Members of 0.1.0 or 0.3.0 and of this version make the same of the same log, to the bit, as long as both take
# part: or their states would part in the middle of an upgrade.  Each applies what clients may ask for then.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
: "${SYNOD_BIN:?names the build directory}" "${CC:=cc}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it starts no member, and links with the archives of a build without sanitizers"
released_build || skip "the git history does not contain 0.1.0"
released_build 0.3.0 || skip "the git history does not contain 0.3.0"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# build NAME TREE BUILD SOURCE...: with the sources of TREE and what was built from them in BUILD.
build() {
	local name=$1 tree=$2 build=$3
	shift 3
	# shellcheck disable=SC2086 # words are meant
	$CC -std=c11 -D_GNU_SOURCE -O1 -I"$tree" -I"$build/gen" -o "$work/$name" "$@" \
		-Wl,--start-group "$build/lib/namespace.a" "$build/lib/shared.a" -Wl,--end-group \
		-lsqlite3 -lsodium ${SHARED_LIBS:--lmsgpackc -lxxhash -lssl -lcrypto} -lm -pthread
}

build commands "$PWD" "$SYNOD_BIN" tests/replay/commands.c tests/support/invent.c
build current "$PWD" "$SYNOD_BIN" tests/replay/apply.c
cp tests/replay/apply.c "$work" # beside no header of today
build level-0 "${RELEASED%/build/release}" "$RELEASED" "$work/apply.c"
build level-2 "${RELEASED_0_3%/build/release}" "$RELEASED_0_3" "$work/apply.c"

for seed in {1..12}; do
	level=$((seed <= 8 ? 0 : 2))
	"$work/commands" "$seed" 8000 "$level" >"$work/log"
	"$work/level-$level" <"$work/log" >"$work/expected"
	"$work/current" <"$work/log" >"$work/found"
	[ "$(wc -l <"$work/expected")" = 8000 ] || { echo "seed $seed: the release stops"; exit 1; }
	cmp -s "$work/expected" "$work/found" || {
		echo "seed $seed: the first command of which this version makes something else (> this one):"
		diff "$work/expected" "$work/found" >"$work/difference" || true
		grep -m 1 '^<' "$work/difference"
		grep -m 1 '^>' "$work/difference"
		exit 1
	}
	# At level 2, the generated ACLs deny many commands.
	[ "$(grep -c ' OK ' "$work/found")" -gt $((level == 0 ? 2000 : 1000)) ] ||
		{ echo "seed $seed: hardly any command succeeds"; exit 1; }
done
echo "the same answers, changes and states"
