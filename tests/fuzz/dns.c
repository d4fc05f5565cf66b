/* Fuzzes the DNS parser: each response must be well formed, fit its size limit, and match its
 * query. */
/* test: subject=discovery */
#include "tests/support/dns_rig.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static const char *const records[][2] = {
	{"/services/web/a.b", "{'address':'10.0.0.1','port':1,'tags':['t'],'metadata':{'k':'v'}}"},
	{"/services/web/b", "{'address':'a.service.synod','port':2}"},
	{"/services/a/a", "{'address':'n.node.synod','consul':{'node':'n'}}"},
	{"/services/@nodes/n", "{'address':'web.service.synod','consul':{'node':'n'}}"},
};

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct dns_zone zone = {"synod", "[::1]:53", 0, "dc1", 0};
	static struct dns_rig rig;
	struct buffer out = BUFFER_EMPTY;
	size_t size_max;

	if (rig.builder == NULL) {
		dns_rig_init(&rig);
		for (size_t i = 0; i < sizeof records / sizeof records[0]; i++)
			dns_rig_write(&rig, records[i][0], records[i][1]);
	}
	size_max = dns_rig_ask(&rig, &zone, (struct slice){bytes, size}, false, &out);
	if (out.size > 0) {
		ldns_pkt *response;

		CHECK(ldns_wire2pkt(&response, out.bytes, out.size) == LDNS_STATUS_OK);
		ldns_pkt_free(response);
		CHECK(out.size <= size_max);
		CHECK(out.bytes[0] == bytes[0]);
		CHECK(out.bytes[1] == bytes[1]);
		CHECK((out.bytes[2] & 0x80) != 0);
	}
	buffer_fini(&out);
	return 0;
}
