/* Fuzzes the DNS parser: each response must be well formed, fit its size limit, and match its
 * query. */
#include "server/gateway/dns/query.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static const struct synod_pair metadata = {"k", "v"};
static const struct synod_instance one = {.id = "a",
                                          .address = "10.0.0.1",
                                          .port = 1,
                                          .weight = 1,
                                          .metadata = &metadata,
                                          .metadata_count = 1};
static const struct synod_instance other = {
	.id = "b", .address = "b.example", .port = 2, .weight = 2};

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct dns_zone zone = {"synod", "[::1]:53", 0, NULL};
	const struct synod_instance *const instances[] = {&one, &other};
	struct buffer out = BUFFER_EMPTY;
	struct dns_query query;
	enum dns_action next =
		dns_query_parse(&zone, (struct slice){bytes, size}, false, &query, &out);

	if (next == DNS_LOOK_UP && query.name_kind == DNS_REVERSE)
		dns_query_answer_reverse(&query, (struct slice){(const uint8_t *)"web\0a.b", 8},
		                         &out);
	else if (next == DNS_LOOK_UP)
		dns_query_answer(&query, instances, 2, true, &out);
	if (next != DNS_DROP && out.size > 0) {
		CHECK(out.size >= 12);
		CHECK(out.size <= DNS_UDP_SIZE_MAX || out.size <= size + 12);
		CHECK(out.bytes[0] == bytes[0]);
		CHECK(out.bytes[1] == bytes[1]);
		CHECK((out.bytes[2] & 0x80) != 0);
	}
	dns_query_fini(&query);
	buffer_fini(&out);
	return 0;
}
