#!/usr/bin/env bash
# This version and each release from 0.3.0 on give each command the same response, changes and state hash.
# This leaves the state machine of each release in $B/property-VERSION.so, for --compare and --test.
# test: subject=namespace needs=property omit=asan,coverage
set -eu
: "${B:?names the build directory}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

for version in $(tested_releases "${RELEASED_VERSIONS[@]}"); do
	level=${RELEASED_LEVEL[$version]} build=${RELEASED_BIN[$version]} library=$B/property-$version.so
	[ "$level" -ge 2 ] || continue # tests/system/upgrade/released_state.sh compares the earlier levels
	released_build "$version" || skip "the git history does not contain $version"

	archives=("$build/lib/namespace.a")
	[ "$level" -lt 5 ] || archives+=("$build/lib/consul.a")

	# The release's headers come first, but not those of its tests.  With -Bsymbolic its functions call each other, and
	# not this version's.
	mkdir -p "$B/property-include"
	ln -sfn "$RELEASES/$version"/{server,shared} "$B/property-include"
	if [ "$level" -le 5 ]; then # these releases have the header in another folder
		mkdir -p "$B/property-include/server/namespace/membership"
		ln -sf ../configuration.h "$B/property-include/server/namespace/membership"
	fi
	# shellcheck disable=SC2086 # both variables hold several words
	${CC:-cc} -std=c23 -D_GNU_SOURCE -O1 -fPIC -shared -I"$B/property-include" -I. -o "$library" \
		tests/property/replica.c -Wl,-Bsymbolic,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free \
		"${archives[@]}" "$build/lib/shared.a" -lsqlite3 -lsodium ${SHARED_LIBS:--lmsgpackc -lxxhash -lssl -lcrypto}

	echo "comparing with $version"
	"$B/synod-property" --compare "$library" --light --first 2001 --commands 50000
done
