# The programs and libraries of earlier releases, built from the git history: sourced, not run.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables are for the scripts
#
#     released_build VERSION    builds a release into ${RELEASED_BIN[VERSION]}; false if the history does not contain it
#     RELEASED_VERSIONS         all releases, oldest first; the last one is LATEST_RELEASE
#     RELEASED_LEVEL[VERSION]   its feature level; that of this tree is CURRENT_LEVEL
#     $RELEASES/VERSION         its sources
#     tested_releases VERSION...   prints these, or only the latest release if OLD_RELEASES=no, as in the gate
#     ensemble_upgrade          stops all members that ensemble.sh runs, and starts this version on their data
#
# Each release is built once, without sanitizers or optimization, and all build flavours share it.  SYNOD_RELEASES may
# name another directory for these builds.  tests/data/README.md has the steps for a new release.

: "${B:?names the build directory}"

RELEASES=${SYNOD_RELEASES:-$(realpath -m "$B/../released")}
CURRENT_LEVEL=$(sed -n 's/^#define LEVEL_NEWEST *\([0-9]*\).*/\1/p' shared/protocol/level.h)
RELEASED_VERSIONS=()
declare -A RELEASED_LEVEL=() RELEASED_COMMITS=() RELEASED_BIN=()

# declare_release VERSION LEVEL COMMIT
declare_release() {
	RELEASED_VERSIONS+=("$1")
	RELEASED_LEVEL[$1]=$2
	RELEASED_COMMITS[$1]=$3
	RELEASED_BIN[$1]=$RELEASES/$1/build/release
	LATEST_RELEASE=$1
}

declare_release 0.1.0 0 9824e5ea014212546252eb4ee1c3f55d81bf4c18
declare_release 0.2.0 1 c0e265de45926afe62c13267283c461aa9f48198
declare_release 0.3.0 2 d1ad446f2534604a7b3c0797d0baf2a4a5f6c320
declare_release 0.4.0 3 590b70eed437c29ec47ec0889880faca6f65035a
declare_release 0.5.0 4 ae90d739e46137b13b81c56f88e00d626555ddf3
declare_release 0.6.0 5 a46f710f50c6dd9aae13922104b5c5112633a68f
declare_release 0.7.0 6 aa12425578b3bedf207335108011718fbf5fa8fa
declare_release 0.8.0 7 d6fc9f99cae82992590a66dcff9715e0fbfa79c9
declare_release 0.9.0 7 f3765bdaadf576e71617a0dcf1eb7d2e3bf7e936
declare_release 0.10.0 8 1eba5162d7a450bedea23beafeabc6a3abb837e1

# The last release whose command and libraries work with the members of every earlier one.
UNIVERSAL_CLIENT=0.9.0

tested_releases() {
	if [ "${OLD_RELEASES:-}" = no ]; then echo "$LATEST_RELEASE"; else echo "$@"; fi
}

# released_make VERSION TARGET...
released_make() {
	env -u B -u BUILD -u FLAVOUR -u MAKEFLAGS -u MAKELEVEL -u CFLAGS -u LDFLAGS -u VERSION -u WERROR \
		make -C "$RELEASES/$1" -j2 CFLAGS='-O0 -g0' "${@:2}"
}

# Several tests may need a release at the same time: the first one builds it.
released_build() {
	local commit=${RELEASED_COMMITS[$1]} tree=$RELEASES/$1
	if [ "$(tested_releases "$1")" != "$1" ]; then
		echo "the gate does not build $1: use tested_releases, or give this test the line '# test: suite=nightly'" >&2
		exit 1
	fi
	git rev-parse -q --verify "$commit^{commit}" >/dev/null 2>&1 || return
	mkdir -p "$RELEASES"
	(
		flock 8
		[ ! -e "$tree/built" ] || exit 0
		rm -rf "$tree"
		mkdir "$tree"
		git archive "$commit" | tar -x -C "$tree"
		released_make "$1" all >"$tree.log" 2>&1 && touch "$tree/built"
	) 8>"$tree.lock" || {
		tail -n 20 "$tree.log"
		exit 1
	}
}

# True if every running member has applied the newest level, or is held.
level_has_settled() {
	local levels
	levels=$(setup_synod -e "$ENDPOINTS" status --json | grep -o '"level":[0-9]*' | sort -u)
	[ "$levels" = "\"level\":$CURRENT_LEVEL" ] ||
		[[ $levels != *$'\n'* && $(setup_synod -e "$ENDPOINTS" --json upgrade) == *'"held":true'* ]]
}

# Returns when the members serve, also at their gateways, and the level has risen.  SYNOD_BIN then names this version.
ensemble_upgrade() {
	local name names=() deadline
	for name in "${!MEMBER_PID[@]}"; do
		[ -z "${MEMBER_PID[$name]}" ] || names+=("$name")
	done
	for name in "${names[@]}"; do
		member_stop "$name" || fail "member $name ended with status $?"
	done
	SYNOD_BIN=$ENSEMBLE_BIN
	for name in "${names[@]}"; do
		member_start "$name"
	done
	ensemble_serves "${names[@]}" || fail "the upgraded members do not serve: $(tail -n 5 "$ENSEMBLE_DIR"/*.log)"
	deadline=$((SECONDS + 60))
	until level_has_settled; do
		[ "$SECONDS" -le "$deadline" ] || fail "the level does not rise: $(setup_synod -e "$ENDPOINTS" upgrade 2>&1)"
		sleep 0.1
	done
	for name in "${names[@]}"; do
		[ "$ENSEMBLE_GATEWAYS" = no ] || member_curl "$name" admin /readyz -f --retry 60 --retry-delay 1 >/dev/null ||
			fail "member $name is not ready"
	done
}
