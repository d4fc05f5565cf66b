#!/usr/bin/env bash
# DNS answers for more services than one connection may watch.
set -eu
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

COUNT=10200
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

python3 - "${MEMBER_HTTP[a]}" "$COUNT" "$ENSEMBLE_PKI/admin" <<'END'
import http.client, json, ssl, sys
address, count, pki = sys.argv[1:]
context = ssl.create_default_context(cafile=pki + "/members.crt")
context.load_cert_chain(pki + "/admin.crt", pki + "/admin.key")
connection = http.client.HTTPSConnection(address, context=context, timeout=60)
for first in range(0, int(count), 100):
    puts = [{"op": "put", "path": "/services/s%d/one" % i, "parents": True,
             "data": json.dumps({"address": "10.0.%d.%d" % divmod(i, 256), "port": 80})}
            for i in range(first, first + 100)]
    connection.request("POST", "/v1/txn", json.dumps({"then": puts}))
    response = connection.getresponse()
    body = response.read()
    assert response.status == 200, body
END
dns_becomes a "s$((COUNT - 1)).service" "NOERROR 10.0.$(((COUNT - 1) / 256)).$(((COUNT - 1) % 256))"

python3 - "${MEMBER_DNS[a]##*:}" "$COUNT" <<'END'
import socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=60) as stream:
    responses = stream.makefile("rb")
    for first in range(0, int(sys.argv[2]), 50):
        for i in range(first, first + 50):
            label = b"s%d" % i
            query = i.to_bytes(2, "big") + b"\0\0\0\1\0\0\0\0\0\0" + bytes([len(label)]) + label
            query += b"\7service\5synod\0\0\1\0\1"
            stream.sendall(len(query).to_bytes(2, "big") + query)
        for _ in range(50):  # the id of each response is the number of its service
            response = responses.read(int.from_bytes(responses.read(2), "big"))
            assert response.endswith(bytes([10, 0]) + response[:2]), response
END
member_stop a
