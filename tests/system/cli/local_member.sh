#!/usr/bin/env bash
# Root's `synod` reads the credentials file of the local member, whose user must not gain root's access through it.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
user=65534
if [ "$EUID" != 0 ] || ! setpriv --reuid "$user" --regid "$user" --clear-groups test -x "${TMPDIR:-/tmp}"; then
	skip "this needs root and another user"
fi

ensemble_start a
out=$ENSEMBLE_DIR run=$ENSEMBLE_DIR/run
setup_synod -q put /kept value
unset SYNOD_CREDENTIALS
export SYNODD_CREDENTIALS_FILE=$run/credentials
chmod 711 "$out"
cp -a "$ENSEMBLE_PKI/a" "$run"
printf '%s\n' "endpoints = $ENDPOINTS" 'authority = members.crt' 'certificate = a.crt' 'key = a.key' >"$run/credentials"
chmod 600 "$run/credentials"
chown -R "$user:$user" "$run"
cp -a "$run/credentials" "$out/original"

has_access() { [ "$(synod --timeout "$1" get /kept)" = value ]; }

echo "root and its commands use the member's certificate, and root remains root"
has_access 60
synod lock /job -- touch "$out/by-root"
[ "$(stat -c %u:%g "$out/by-root")" = "0:$(id -g)" ]

echo "a login in the file is ignored, also if it is added while a command runs"
# A command that tried to read this access key would fail.
# shellcheck disable=SC2016 # the arguments are for the inner shell
synod run --service job --port 1 -- sh -c 'echo "access_key = $1" >>"$2" && "$3" get /kept' \
	- "$out/missing" "$run/credentials" "$SYNOD_BIN/synod" >"$out/child"
has "$out/child" '^value$'
echo 'token = wrong' >>"$run/credentials"
has_access 60
cp -a "$out/original" "$run/credentials"

echo "root does not use a key that only it can read, also if it is linked while a command runs"
# shellcheck disable=SC2016
synod run --service job --port 1 -- sh -c 'ln -sf "$1/admin.crt" "$2/a.crt" && ln -sf "$1/admin.key" "$2/a.key" && "$3" access check /' \
	- "$ENSEMBLE_PKI/admin" "$run" "$SYNOD_BIN/synod" >"$out/child"
has "$out/child" 'no rule grants more' # the administrator has a rule, and the member needs none
exits 1 has_access 1
ln -sf "$ENSEMBLE_PKI/admin/credentials" "$run/credentials"
exits 1 has_access 1

echo "it uses a key that root shares with the member's group, as synodd-setup installs it"
install -d -m 750 -g "$user" "$out/etc"
install -m 640 -g "$user" "$ENSEMBLE_PKI"/a/{members.crt,a.crt,a.key} "$out/etc"
rm "$run/credentials"
sed -E "s,= (.*\.(crt|key))$,= $out/etc/\1," "$out/original" >"$run/credentials"
has_access 60
