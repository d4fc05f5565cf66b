#!/usr/bin/env bash
# A member that cannot extend its journal stops with status 1, or with the one that its supervisor wishes.
set -u
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

# stops_with STATUS [VARIABLE=VALUE]
stops_with() {
	local want=$1 status=0 name=m$1
	shift
	ensemble_ports "$name"
	member_spawn "$name" env "$@" "$SYNOD_BIN/synodd" --name "$name" --data "$ENSEMBLE_DIR/$name" --peers "$ENSEMBLE_PEERS" \
		--clients "${MEMBER_CLIENTS[$name]}" --segment-bytes 1M
	ensemble_agrees 30 || { echo "no member: $(tail -n 3 "$ENSEMBLE_DIR/$name.log")"; exit 1; }
	mkdir "$ENSEMBLE_DIR/$name/journal/00000002.seg"
	for _ in {1..20}; do # until the segment is full
		member_runs "$name" || break
		"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" --timeout 2 put /x <"$ENSEMBLE_DIR/much" >/dev/null 2>&1
	done
	wait "${MEMBER_PID[$name]}" || status=$?
	[ "$status" = "$want" ] || { echo "status $status, not $want: $(tail -n 3 "$ENSEMBLE_DIR/$name.log")"; exit 1; }
	grep -q 'stopping: ' "$ENSEMBLE_DIR/$name.log" || exit 1
}

ensemble_prepare
head -c 900000 /dev/zero >"$ENSEMBLE_DIR/much"
stops_with 1 SYNODD_FATAL_STATUS=
stops_with 3 SYNODD_FATAL_STATUS=3
