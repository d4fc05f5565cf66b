/* Questions over DNS: whatever comes, an answer is well formed, fits, and belongs to its question.
 */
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
	static const struct dns_zone zone = {"synod", "[::1]:53", 0};
	const struct synod_instance *const instances[] = {&one, &other};
	struct buffer out = BUFFER_EMPTY;
	struct dns_query query;
	enum dns_next next =
		dns_query_read(&zone, (struct slice){bytes, size}, false, &query, &out);

	if (next == DNS_ASK && query.subject == DNS_REVERSE)
		dns_query_point(&query, (struct slice){(const uint8_t *)"web\0a.b", 8}, &out);
	else if (next == DNS_ASK)
		dns_query_answer(&query, instances, 2, true, &out);
	if (next != DNS_SILENT && out.size > 0) {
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
