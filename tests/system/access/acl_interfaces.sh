#!/usr/bin/env bash
# What a node ACL protects shows through no interface: without and with access control, at a voter and at a learner,
# and after a restart.  tests/system/access/acl_interfaces.py has the requests.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1

phase() {
	"${SYNOD_PYTHON[@]}" tests/system/access/acl_interfaces.py "$1" "$ENSEMBLE_DIR" \
		"a,${MEMBER_CLIENTS[a]},${MEMBER_HTTP[a]},${MEMBER_DNS[a]}" \
		"l,${MEMBER_CLIENTS[l]},${MEMBER_HTTP[l]},${MEMBER_DNS[l]}"
}

learner_serves() {
	members_listen 60
	until_true synod -e "${MEMBER_CLIENTS[l]}" --timeout 5 stat /
}

for secure in no yes; do
	(
		ENSEMBLE_SECURE=$secure # ACLs must also bind an ensemble without access control
		ENSEMBLE_GATEWAYS=yes
		# shellcheck source=tests/support/ensemble.sh
		. tests/support/ensemble.sh
		# shellcheck source=tests/support/cli.sh
		. tests/support/cli.sh
		ensemble_start a
		export SYNOD_ENDPOINTS=$ENDPOINTS ENSEMBLE_PKI
		synod acl set / world:anyone:cdrwa
		[ "$secure" = no ] || ensemble_user ann read,write,create,delete,lock,watch /
		member_join l "$(synod -q --timeout 60 member add l "127.0.0.1:$(free_port)" --learner)"
		learner_serves

		phase protect
		for name in a l; do
			member_stop "$name"
			member_start "$name"
		done
		ensemble_agrees 60
		learner_serves
		phase restarted
		! grep -i 's3cret\|correct horse' "$ENSEMBLE_DIR"/*.log || fail "a member has logged a secret"
	)
done
