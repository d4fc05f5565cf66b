/* Request metrics of the DNS gateway. */
#include <stdio.h>

#include "server/gateway/dns/dns.h"
#include "server/gateway/dns/server.h"

/* The first row counts all types that have no row of their own. */
static const struct {
	ldns_rr_type type;
	const char *label;
} query_types[] = {
	{0, "other"},
	{LDNS_RR_TYPE_A, "A"},
	{LDNS_RR_TYPE_AAAA, "AAAA"},
	{LDNS_RR_TYPE_SRV, "SRV"},
	{LDNS_RR_TYPE_TXT, "TXT"},
	{LDNS_RR_TYPE_PTR, "PTR"},
};

#define QUERY_TYPES (sizeof query_types / sizeof query_types[0])

static struct tally tallies[QUERY_TYPES];

static void
type_label(const void *rows, unsigned row, char *text, size_t size)
{
	(void)rows;
	snprintf(text, size, "%s", query_types[row].label);
}

static const char *
rcode_label(unsigned rcode)
{
	static const char *const names[] = {"NOERROR",  "FORMERR", "SERVFAIL",
	                                    "NXDOMAIN", "NOTIMP",  "REFUSED"};

	return rcode < sizeof names / sizeof names[0] ? names[rcode] : "other";
}

const struct gateway_counters dns_counters = {
	.name = "dns",
	.tallies = tallies,
	.count = QUERY_TYPES,
	.operation = type_label,
	.error = rcode_label,
};

void
dns_count_response(ldns_rr_type type, unsigned rcode, uint64_t duration_us)
{
	size_t row = QUERY_TYPES - 1;

	while (row > 0 && query_types[row].type != type)
		row--;
	tally_add(&tallies[row], rcode, duration_us);
}
