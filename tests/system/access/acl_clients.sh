#!/usr/bin/env bash
# Node ACLs in the command line, export and import; and in the library, with reconnects and session takeover.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
synod acl set / world:anyone:cdrwa
ensemble_user ann read,write,create,delete,lock,watch /
export SYNOD_CREDENTIALS=$ENSEMBLE_PKI/ann/credentials
out=$ENSEMBLE_DIR/out

holder() {
	SYNOD_DIGEST='super:test' synod "$@"
}

# refuses TEXT COMMAND...
refuses() {
	! "${@:2}" >"$out" 2>&1 || fail "it succeeds: ${*:2}"
	grep -qF -- "$1" "$out" || fail "${*:2}: expected '$1' in: $(cat "$out")"
}

equal() {
	[ "$1" = "$2" ] || fail "expected '$2', got '$1'"
}

# ---- digests: the id is what ZooKeeper computes ----
id=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
equal "$(echo test | synod acl digest super)" "$id"
refuses "must not contain ':'" synod acl digest super:test
SYNOD_DIGEST=super refuses USER:PASSWORD synod get /

# ---- create, get and set ----
holder -q create -p --acl auth::cdrwa /app/secret s3cret
refuses BAD_ACL synod create --acl auth::cdrwa /app/other
refuses --acl: synod create --acl world:anyone:x /app/other
refuses SYNOD_DIGEST synod get /app/secret
equal "$(holder acl get /app/secret)" "digest:$id:cdrwa"
holder acl get --json /app/secret | grep -qF "\"id\":\"$id\",\"permissions\":\"cdrwa\""
refuses CONFLICT holder acl set --if-version 1 /app/secret world:anyone:r
refuses 'invalid ACL' holder acl set /app/secret nobody
(umask 077 && sed '$a digest = super:test' "$SYNOD_CREDENTIALS" >"$SYNOD_CREDENTIALS.digest")
equal "$(synod --credentials "$SYNOD_CREDENTIALS.digest" get /app/secret)" s3cret
chmod o+r "$SYNOD_CREDENTIALS.digest"
refuses 'chmod 600' synod --credentials "$SYNOD_CREDENTIALS.digest" get /app/secret

# The new ACL forbids its author to create, and even to list.
synod -q put -p /app/frozen/a/b value
synod -q create -s /app/frozen/job- >/dev/null
synod -q acl set -r /app/frozen "digest:$id:ra"
equal "$(holder acl get -r /app/frozen | grep -cF " digest:$id:ra")" 4
refuses /app/secret synod acl get -r /app
grep -qx '/app world:anyone:cdrwa' "$out"

# ---- dump, export and import ----
copy=$ENSEMBLE_DIR/copy
synod -q put /app/public value
refuses '/app/secret: its ACL' synod dump /app
grep -q '^/app/public' "$out"
grep -q '/app/frozen: its ACL' "$out"
refuses 'of 2 nodes' synod export /app "$copy"
holder -q create -p --acl auth::cdrwa,world:anyone:r /masked/node value
refuses 'admin permission' synod export /masked "$copy"
[ ! -e "$copy" ] || fail "a refused export has written something"

holder -q export /app "$copy"
equal "$(stat -c %a "$copy/secret" "$copy/secret/.synod-data" | xargs)" "700 600"
synod -q import "$copy" /restored
equal "$(holder acl get -r /restored | sed s,^/restored,,)" "$(holder acl get -r /app | sed s,^/app,,)"
holder -q import --compare "$copy" /restored
equal "$(synod log -r /restored | grep -c s3cret)" 0
holder -q acl set /restored/secret auth::r
holder -q acl set /restored/public auth::r
refuses 'differ in their ACL' holder import --compare "$copy" /restored
grep -q 'public: the node has an ACL' "$out"

# A sync needs permissions only on its subtree, shows no value before its ACL, and forgets no node that is hidden from it.
SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/credentials ensemble_user ci read,write,create,delete,watch /deep/synced
SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/credentials synod -q create /deep
as_user ci holder -q import --sync "$copy" /deep/synced
equal "$(holder acl get -r /deep/synced | sed s,^/deep/synced,, | grep -v synod-sync)" "$(holder acl get -r /app | sed s,^/app,,)"
equal "$(synod log -r /deep | grep -c s3cret)" 0
as_user ci holder -q import --sync --dry-run "$copy" /deep/synced
as_user ci refuses 'does not permit reading' synod import --sync "$copy" /deep/synced
SYNOD_CREDENTIALS=$ENSEMBLE_PKI/admin/credentials synod -q access grant ci none /deep/synced/public
rm "$copy/public"
as_user ci refuses DENIED holder import --sync "$copy" /deep/synced

sed -i 's/cdrwa/everything/' "$copy/secret/.synod-node"
refuses 'not imported' synod import "$copy" /damaged
refuses NOT_FOUND synod stat /damaged/secret

# ---- the library ----
export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python:$PYTHONPATH PYTHONDONTWRITEBYTECODE=1
"${SYNOD_PYTHON[@]}" tests/system/access/acl_clients.py "$ENSEMBLE_DIR" &
program=$!
until [ -e "$ENSEMBLE_DIR/restart" ] || ! kill -0 "$program" 2>/dev/null; do sleep 0.05; done
member_kill a
touch "$ENSEMBLE_DIR/stopped"
member_start a
wait "$program"
