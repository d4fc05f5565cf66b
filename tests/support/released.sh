# The programs and libraries of earlier releases, built from the git history: sourced, not run.
# shellcheck shell=bash
# shellcheck disable=SC2034 # the variables are for the scripts
#
#     released_build            builds 0.1.0 into the directory RELEASED
#     released_build 0.2.0      builds 0.2.0 into the directory RELEASED_0_2
#     released_build 0.3.0      builds 0.3.0 into the directory RELEASED_0_3
#     released_directory 0.2.0  prints the directory of a release
#
# released_build returns false if the history does not contain the release.  Each release is built once, without
# sanitizers and with little optimization, and all build flavours share it.  SYNOD_RELEASES may name another directory
# for these builds, and SYNOD_RELEASED an existing build of 0.1.0.

: "${B:?names the build directory}"

declare -A RELEASED_COMMITS=(
	[0.1.0]=9824e5ea014212546252eb4ee1c3f55d81bf4c18
	[0.2.0]=c0e265de45926afe62c13267283c461aa9f48198
	[0.3.0]=d1ad446f2534604a7b3c0797d0baf2a4a5f6c320
)
RELEASES=${SYNOD_RELEASES:-$(realpath -m "$B/../released")}

released_directory() {
	if [ "$1" = 0.1.0 ] && [ -n "${SYNOD_RELEASED:-}" ]; then
		echo "$SYNOD_RELEASED"
	else
		echo "$RELEASES/$1/build/release"
	fi
}

RELEASED=$(released_directory 0.1.0)
RELEASED_0_2=$(released_directory 0.2.0)
RELEASED_0_3=$(released_directory 0.3.0)

# Several tests may need a release at the same time: the first one builds it.
# shellcheck disable=SC2120 # the version is optional
released_build() {
	local version=${1:-0.1.0}
	local commit=${RELEASED_COMMITS[$version]} tree=$RELEASES/$version
	git rev-parse -q --verify "$commit^{commit}" >/dev/null 2>&1 || return
	[ "$(released_directory "$version")" = "$tree/build/release" ] || return 0
	mkdir -p "$RELEASES"
	(
		flock 8
		[ ! -e "$tree/built" ] || exit 0
		rm -rf "$tree"
		mkdir "$tree"
		git archive "$commit" | tar -x -C "$tree"
		env -u B -u BUILD -u FLAVOUR -u MAKEFLAGS -u MAKELEVEL -u CFLAGS -u LDFLAGS -u VERSION -u WERROR \
			make -C "$tree" -j2 CFLAGS='-Og -g0' all >"$tree.log" 2>&1 && touch "$tree/built"
	) 8>"$tree.lock" || {
		tail -n 20 "$tree.log"
		exit 1
	}
}
