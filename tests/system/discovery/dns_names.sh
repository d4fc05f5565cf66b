#!/usr/bin/env bash
# Every form of DNS name, for several services with several instances, in any letter case.
# test: suite=check
set -eu
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

MEMBER_OPTIONS=(--dns-domain synod.) # as zone files write it
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

add_instance web/one 10.0.0.1 '"tags": ["Primary"]'
add_instance web/Two 10.0.0.2 '"tags": ["backup", "primary"]'
add_instance web/10.0.0.3-80 10.0.0.3 '"state": "critical"'
add_instance Db/main 10.0.1.1
dns_becomes a db.service "NOERROR 10.0.1.1"

# A query for one instance leaves the others intact, whatever its position in the list.
for _ in {1..4}; do
	dns_is a two.web.instance "NOERROR 10.0.0.2"
	dns_is a ONE.web.instance "NOERROR 10.0.0.1"
	dns_is a 10.0.0.3-80.WEB.instance "NOERROR 10.0.0.3"
	dns_is a web.service "NOERROR 10.0.0.1 10.0.0.2"
	dns_is a BACKUP.web.service "NOERROR 10.0.0.2"
done
dns_is a pRiMaRy.WeB.sErViCe "NOERROR 10.0.0.1 10.0.0.2"
dns_is a _web._Backup.service "NOERROR 10.0.0.2"

# The members, and a Consul service with no port and a name that a native service cannot have.
dns_is a consul.service "NOERROR 127.0.0.1"
dns_is a A.node.dc1 "NOERROR 127.0.0.1"
dns_is a 127.0.0.1 "NOERROR a.node.dc1.synod."
ENSEMBLE_PKI=$ENSEMBLE_PKI python3 - "${MEMBER_HTTP[a]}" <<'END'
import sys, web
body = {"Node": "db1", "Address": "10.0.3.1", "Service": {"Service": "Shop:DB"}}
web.Client(sys.argv[1], "admin").ok("PUT", "/v1/catalog/register", body)
END
dns_becomes a shop:db.service "NOERROR 10.0.3.1"
dns_is a db1.node "NOERROR 10.0.3.1"

# A name exists if there are names below it (RFC 8020).
for name in web.instance 3-80.web.instance 0.0.3-80.web.instance _tcp.service dc1 instance.dc1; do
	dns_is a "$name" NOERROR
done
for name in none.instance 80.web.instance none.web.instance none.service; do
	dns_is a "$name" NXDOMAIN
done

# A client that half-closes its TCP connection still gets the answer, which needs a new watch here.
add_instance late/one 10.0.2.1
dns_becomes a late.instance.dc1 NOERROR
add_instance later/one 10.0.2.2
dns_becomes a 10.0.2.1 "NOERROR one.late.instance.synod."
python3 - "${MEMBER_DNS[a]##*:}" <<'END'
import socket, sys
query = b"\0\1\0\0\0\1\0\0\0\0\0\0\5later\7service\5synod\0\0\1\0\1"
with socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=60) as stream:
    stream.sendall(len(query).to_bytes(2, "big") + query)
    stream.shutdown(socket.SHUT_WR)
    assert stream.makefile("rb").read().endswith(bytes([10, 0, 2, 2]))
END

member_stop a

status=0
"$SYNOD_BIN/synodd" --data "$ENSEMBLE_DIR/other" --clients 127.0.0.1:0 --listen 127.0.0.1:0 --http off \
	--dns 127.0.0.1:0 --dns-domain a..b 2>"$ENSEMBLE_DIR/other.log" || status=$?
[ "$status" != 0 ]
has "$ENSEMBLE_DIR/other.log" 'dns_domain "a..b" is not a valid domain name'
