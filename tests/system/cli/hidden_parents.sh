#!/usr/bin/env bash
# With a readable node below an unreadable one, dump and export are complete or fail, also if they have to list the subtree.
set -eu
ENSEMBLE_SECURE=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
mkdir "$ENSEMBLE_DIR/a/spool.tmp" # without its temporary file, a state is limited to 16 MiB
export SYNOD_ENDPOINTS=$ENDPOINTS
synod=$SYNOD_BIN/synod out=$ENSEMBLE_DIR/out exported=$ENSEMBLE_DIR/export

# fails ERROR USER ARGUMENT...
fails() {
	if as_user "$2" "$synod" "${@:3}" >"$out" 2>"$out.error"; then
		echo "${*:3} has succeeded" >&2
		return 1
	fi
	grep "($1)" "$out.error"
	[ ! -s "$out" ]
	[ ! -e "$exported" ]
}

# is_complete USER PATH
is_complete() {
	as_user "$1" "$synod" dump -0 "$2" >"$out"
	[ "$(grep -acz '^/app/files/' "$out")" = "$(count_files)" ]
	as_user "$1" "$synod" export "$2" "$exported"
	[ "$(find "$exported" -path '*/files/*' -type f | wc -l)" = "$(count_files)" ]
	rm -r "$exported"
}

count_files() {
	"$synod" ls /app/files | wc -l
}

head -c 1000000 /dev/zero >"$ENSEMBLE_DIR/value"
setup_synod put -p /app/teams/web blue
setup_synod put -p /app/files/0 small
ensemble_user web read,watch /app none /app/teams read,watch /app/teams/web
ensemble_user other read,watch / none /app/teams

as_user web "$synod" dump /app | grep '^/app/teams/web '
fails DENIED web export /app "$exported"
is_complete other /

for number in $(seq 18); do
	setup_synod put "/app/files/$number" --file "$ENSEMBLE_DIR/value"
done
fails TOO_LARGE web dump /app
fails TOO_LARGE web export /app "$exported"
is_complete other /app
is_complete other /
is_complete admin /
