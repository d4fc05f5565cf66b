#!/usr/bin/env bash
# At the feature level of each release, this version and that release compute the same responses, changes and state
# hashes from the same log.  Otherwise the members would diverge during an upgrade.
# test: subject=namespace omit=coverage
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
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# build NAME TREE BUILD SOURCE...: with the sources of TREE and what was built from them in BUILD.
build() {
	local name=$1 tree=$2 build=$3
	local archives=("$build"/lib/{namespace,shared}.a)
	shift 3
	[ ! -e "$build/lib/consul.a" ] || archives+=("$build/lib/consul.a")
	# shellcheck disable=SC2086 # words are meant
	$CC -std=c11 -D_GNU_SOURCE -O1 -I"$tree" -I"$build/gen" -o "$work/$name" "$@" \
		-Wl,--start-group "${archives[@]}" -Wl,--end-group \
		-lsqlite3 -lsodium ${SHARED_LIBS:--lmsgpackc -lxxhash -lssl -lcrypto} -lm -pthread
}

build commands "$PWD" "$SYNOD_BIN" tests/replay/commands.c tests/support/invent.c
build current "$PWD" "$SYNOD_BIN" tests/replay/apply.c
cp tests/replay/apply.c "$work" # beside no header of today

# compare VERSION SEED
compare() {
	local level=${RELEASED_LEVEL[$1]}
	"$work/commands" "$2" 8000 "$level" >"$work/log"
	"$work/$1" <"$work/log" >"$work/expected"
	"$work/current" <"$work/log" >"$work/found"
	[ "$(wc -l <"$work/expected")" = 8000 ] || fail "$1, seed $2: the release stops"
	diff "$work/expected" "$work/found" >"$work/difference" || {
		grep -m 1 '^<' "$work/difference"
		grep -m 1 '^>' "$work/difference"
		fail "$1, seed $2: the first difference is above (> is this version)"
	}
	# Later levels refuse more of the generated commands, for example through ACLs.
	[ "$(grep -c ' OK ' "$work/found")" -gt $((level == 0 ? 2000 : 1000)) ] || fail "$1, seed $2: too few commands succeed"
}

for version in $(tested_releases "${RELEASED_VERSIONS[@]}"); do
	released_build "$version" || skip "the git history does not contain $version"
	build "$version" "$RELEASES/$version" "${RELEASED_BIN[$version]}" "$work/apply.c"
	# tests/property/released.sh also compares the levels from 2 on, so they need fewer seeds.
	seeds=({1..8})
	[ "${RELEASED_LEVEL[$version]}" -lt 2 ] || seeds=({9..12})
	for seed in "${seeds[@]}"; do compare "$version" "$seed"; done
	echo "$version: the same responses, changes and state hashes"
done
