# Three members for tests/system/daemon/transfers.py: sourced, not run.
# shellcheck shell=bash
#
#     transfers_start                   start the members of SYNOD_BIN
#     transfers_run RELEASE POINT...    run the points with the library of that release, or "current"

# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin
need_tool tc iproute2
need_module kazoo python3-kazoo
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
B=$SYNOD_BIN
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

CLIENTS_ROUTE=(10.78.0.0/24 via 10.77.0.11)
ip route add "${CLIENTS_ROUTE[@]}"

transfers_start() {
	ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
	ensemble_start a b c
	ensemble_user reader read,create,write,watch,lock /data 2>/dev/null
	export ENSEMBLE_PKI ENSEMBLE_SYNOD
}

transfers_run() {
	local library=$ENSEMBLE_BIN source=.
	[ "$1" = current ] || library=${RELEASED_BIN[$1]} source=$RELEASES/$1
	# Without SSL_CERT_FILE, kazoo would parse all of the system's CAs for each connection.
	SSL_CERT_FILE=$ENSEMBLE_PKI/admin/members.crt PATH=/usr/bin:$PATH SYNOD_LIBRARY=$library/libsynod.so.1 \
		PYTHONPATH=$source/client/python:$PYTHONPATH "${SYNOD_PYTHON[@]}" -B tests/system/daemon/transfers.py \
		"$ENDPOINTS" "${MEMBER_HTTP[a]}" "$(ensemble_zookeeper)" "${@:2}"
}
