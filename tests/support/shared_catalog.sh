#!/usr/bin/env bash
# shared_catalog.sh SYNOD: adds what other teams leave in a catalog: a host's record, a drained host, and instances from Consul's API
# and from Curator.  Their addresses are reserved for documentation, and no test connects to them.
set -eu
synod=$1
put() { "$synod" -q put -p "$@"; }

put /services/@nodes/vm-1 \
	'{"address":"192.0.2.1","consul":{"node":"vm-1","format":2},"state":"passing"}'
put /services/billing/billing-1-afca6a26ecac \
	'{"address":"192.0.2.1","port":8080,"state":"passing",
	"consul":{"node":"vm-1","node_address":"192.0.2.1","id":"billing-1","service":"billing",
	"instance":"billing-1-afca6a26ecac","format":2,"catalog":true,"address_omitted":true}}'
put /services/batch-jobs-345b3c5e6d93bac567bfd7a5/batch-1-a520bb3bf596 \
	'{"address":"192.0.2.1","state":"passing",
	"consul":{"node":"vm-1","node_address":"192.0.2.1","id":"batch:1","service":"batch jobs",
	"instance":"batch-1-a520bb3bf596","format":2,"catalog":true,"address_omitted":true}}'
put /services/billing/curator \
	'{"name":"billing","id":"curator","address":"192.0.2.2","port":8080,"sslPort":null,"payload":null,
	"registrationTimeUTC":1,"serviceType":"DYNAMIC","uriSpec":null}'
put /services/billing/drained \
	'{"address":"192.0.2.9","port":8080}'
"$synod" -q host drain 192.0.2.9 >/dev/null
