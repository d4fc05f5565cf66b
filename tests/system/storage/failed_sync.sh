#!/usr/bin/env bash
# A failed sync stops the member and is never retried.  If it failed for lack of space, the exit status lets a
# supervisor restart the member.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

EIO=5 ENOSPC=28 EDQUOT=122
errno=$EIO

member_prefix() {
	MEMBER_PREFIX=(env SYNODD_FATAL_STATUS=3 "LD_PRELOAD=$base/preload.so" "FAILED_SYNC_LINK=$base/link"
		"FAILED_SYNC_ERRNO=$errno" "LOW_SPACE_FILE=$base/low" LOW_SPACE_BYTES=100000000)
}

failure_context() { tail -n 10 "$ENSEMBLE_DIR/a.log"; }

# stops_with STATUS FILE ERRNO
stops_with() {
	errno=$3
	member_start a
	[ "$(setup_synod --timeout 60 get /last)" = "$last" ] || fail "an acknowledged write is lost"
	last=$*
	until_true setup_synod put /last "$last"
	ln -s "$ENSEMBLE_DIR/a/$2" "$base/link"
	case $2 in
	journal/*) ! setup_synod --timeout 1 put /unsynced x 2>/dev/null || fail "an unsynced write was acknowledged" ;;
	*) touch "$base/low" ;; # a nearly full disk causes a checkpoint
	esac
	until_true eval '! member_runs a'
	ends "$1" "${MEMBER_PID[a]}"
	rm -f "$base/low"
}

base=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$base"' EXIT
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$base/preload.so" tests/preload/{failed_sync,low_space}.c -ldl
ensemble_start a
trap 'ensemble_cleanup; rm -rf "$base"' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS
last=first
setup_synod -q put /last "$last"
member_stop a

stops_with 1 namespace.db-wal $EDQUOT
stops_with 1 namespace.db $ENOSPC
stops_with 1 journal/00000001.seg $ENOSPC
stops_with 3 journal/00000001.seg $EIO
