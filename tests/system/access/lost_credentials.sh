#!/usr/bin/env bash
# Watches and resolvers report revoked certificates and tokens; the administrator of a subtree changes its rules;
# voters with certificates from elsewhere cannot be revoked one right after the other; a quota on a service
# holds for Consul registrations.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--segment-bytes 1M --tls-passwords on)
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"

set -x
synod put -q -p /app/sub/colour blue
ensemble_user ann all /app
ensemble_user bob

as_user ann synod access grant bob read /app/sub
as_user bob synod get /app/sub/colour
as_user ann synod access revoke bob /app/sub
as_user bob refuses 1 DENIED get /app/sub/colour
as_user ann refuses 3 'no rule' access revoke bob /app/sub
as_user ann refuses 1 "user 'ann' lacks the admin permission on /other" access grant bob read /other
as_user ann refuses 1 "user 'ann' lacks the admin permission on /" access revoke admin /
as_user bob refuses 1 "user 'bob' lacks the admin permission on /app" access grant bob read /app

as_user bob refuses 1 "user 'bob' lacks the read permission on /services" services
as_user bob refuses 1 "user 'bob' lacks the admin permission on /" quota set /app --nodes 5
as_user bob refuses 1 "user 'bob' lacks the admin permission on /" cert revoke ann --dir "$ENSEMBLE_PKI"

as_user ann spawn watch watch --initial -r /app
MEMBER_PID[watcher]=$pid
until_true has "$out/watch" blue
synod --timeout 60 cert revoke ann --dir "$ENSEMBLE_PKI"
until_true has "$out/watch" 'is revoked'
ends 1 "$pid"

member_curl a admin /v1/agent/service/register -f -X PUT -d '{"Name": "web", "Port": 80}'
ensemble_user cy read,watch /services/web
synod access grant tom read,watch /services/web
PYTHONPATH=client/python:$PYTHONPATH PYTHONDONTWRITEBYTECODE=1 SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 \
	"${SYNOD_PYTHON[@]}" tests/system/access/lost_credentials.py "$ENSEMBLE_PKI" "$(synod user token tom)"

# A registration that exceeds a quota leaves no instance.
ensemble_user shop read,write,create,delete /services/shop
synod quota set /services/shop --bytes 1
[ "$(member_curl a shop /v1/agent/service/register -X PUT -d '{"Name": "shop", "Port": 80}' \
	-o "$out/body" -w '%{http_code}')" = 507 ]
has "$out/body" /services/shop
[ -z "$(synod ls /services/shop 2>/dev/null)" ]

# Without --dir the command cannot find the certificates of the other voters.
all_reachable() { ! synod --json member list | grep -q '"reachable":false'; }
until_true all_reachable
synod -e "${MEMBER_CLIENTS[a]}" --timeout 60 cert revoke "$ENSEMBLE_PKI/c/c.crt"
refuses 1 'the quorum needs this voter' -e "${MEMBER_CLIENTS[a]}" --timeout 60 cert revoke "$ENSEMBLE_PKI/b/b.crt"
synod -e "${MEMBER_CLIENTS[a]}" --timeout 60 put -q /app/colour blue
