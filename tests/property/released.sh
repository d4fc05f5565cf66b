#!/usr/bin/env bash
# At feature level 2, this version and 0.3.0 give each command the same response, changes and state hash.
# This leaves the state machine of 0.3.0 in $B/property-0.3.0.so, for --compare and --test.
set -eu
: "${B:?names the build directory}"
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
released_build 0.3.0 || skip "the git history does not contain 0.3.0"
build=$(released_directory 0.3.0)
library=$B/property-0.3.0.so

# The release's headers come first.  With -Bsymbolic its functions call each other, and not this version's.
# shellcheck disable=SC2086 # both variables hold several words
${CC:-cc} -std=c11 -D_GNU_SOURCE -DRELEASED -O1 -fPIC -shared -I"${build%/build/release}" -I. -o "$library" \
	tests/property/replica.c -Wl,-Bsymbolic,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free \
	"$build/lib/namespace.a" "$build/lib/shared.a" -lsqlite3 -lsodium ${SHARED_LIBS:--lmsgpackc -lxxhash -lssl -lcrypto}

"$B/synod-property" --compare "$library" --light --first 2001 --commands 50000
