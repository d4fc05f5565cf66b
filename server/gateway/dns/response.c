/* Builds DNS responses and their resource records. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/dns/query.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"
#include "shared/net/address.h"

#define OPT_SIZE    11
#define RECORD_SIZE 12 /* compressed owner name, type, class, TTL and length */
#define TEXT_MAX    255
#define SEEN_WORDS  128

/* ---- records ---- */

struct response {
	const struct dns_query *query;
	ldns_pkt *packet;
	size_t size;
	bool is_truncated;
	uint64_t seen[SEEN_WORDS];
};

static ldns_rr *
record_new(ldns_rdf *owner, ldns_rr_type type, uint32_t ttl_s)
{
	ldns_rr *record = ldns_rr_new();

	CHECK(record != NULL);
	ldns_rr_set_owner(record, owner);
	ldns_rr_set_type(record, type);
	ldns_rr_set_class(record, LDNS_RR_CLASS_IN);
	ldns_rr_set_ttl(record, ttl_s);
	return record;
}

static ldns_rr *
answer_record(const struct response *response, ldns_rr_type type)
{
	return record_new(ldns_rdf_clone(ldns_rr_owner(response->query->question)), type,
	                  response->query->zone->ttl_s);
}

/* Add RECORD, or free it if it does not fit.  An answer that does not fit marks the response as
 * truncated. */
static void
add_record(struct response *response, ldns_pkt_section section, ldns_rr *record)
{
	size_t size = RECORD_SIZE;

	for (size_t i = 0; i < ldns_rr_rd_count(record); i++)
		size += ldns_rdf_size(ldns_rr_rdf(record, i));
	if (section != LDNS_SECTION_ANSWER)
		size += ldns_rdf_size(ldns_rr_owner(record));
	if (response->is_truncated || response->size + size > response->query->size_max) {
		response->is_truncated = response->is_truncated || section == LDNS_SECTION_ANSWER;
		ldns_rr_free(record);
		return;
	}
	response->size += size;
	CHECK(ldns_pkt_push_rr(response->packet, section, record));
}

#define NAME_TEXT_MAX 600 /* a 255-byte name with every byte escaped */

static ldns_rdf *
name_below(const char *first, const char *domain)
{
	char text[NAME_TEXT_MAX + 256];

	snprintf(text, sizeof text, "%s%s%s.", first, first[0] ? "." : "", domain);
	return ldns_dname_new_frm_str(text);
}

/* Parse TEXT as an IP address.  Return its size, 4 or 16, or 0 for a host name. */
static size_t
parse_ip(const char *text, uint8_t *bytes)
{
	if (inet_pton(AF_INET, text, bytes) == 1)
		return 4;
	return inet_pton(AF_INET6, text, bytes) == 1 ? 16 : 0;
}

static ldns_rr *
push_ip(ldns_rr *record, const uint8_t *bytes, size_t size)
{
	ldns_rr_push_rdf(record,
	                 ldns_rdf_new_frm_data(size == 4 ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA,
	                                       size, bytes));
	return record;
}

static ldns_rr_type
type_of(size_t size)
{
	return size == 4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
}

static bool
wants(const struct dns_query *query, ldns_rr_type type)
{
	return query->type == type || query->type == LDNS_RR_TYPE_ANY;
}

/* Return true if RECORDS already has this address, which happens when instances share a host.  A
 * one-hash Bloom filter avoids most of the scans. */
static bool
has_address(struct response *response, const ldns_rr_list *records, const uint8_t *bytes,
            size_t size)
{
	uint64_t hash = hash_bytes((struct slice){bytes, size});
	uint64_t *word, bit;
	bool may_exist;

	word = &response->seen[hash / 64 % SEEN_WORDS];
	bit = UINT64_C(1) << (hash % 64);
	may_exist = (*word & bit) != 0;
	*word |= bit;
	for (size_t i = 0; may_exist && i < ldns_rr_list_rr_count(records); i++) {
		const ldns_rr *record = ldns_rr_list_rr(records, i);
		const ldns_rdf *ip = ldns_rr_rdf(record, 0);

		if (ldns_rr_get_type(record) == type_of(size) &&
		    memcmp(ldns_rdf_data(ip), bytes, size) == 0)
			return true;
	}
	return false;
}

static void
add_address(struct response *response, const char *text)
{
	uint8_t bytes[16];
	size_t size = parse_ip(text, bytes);

	if (size > 0 && wants(response->query, type_of(size)) &&
	    !has_address(response, ldns_pkt_answer(response->packet), bytes, size))
		add_record(response, LDNS_SECTION_ANSWER,
		           push_ip(answer_record(response, type_of(size)), bytes, size));
}

/* An SRV target must be a name, so an IP address becomes HEX.addr.DOMAIN.  Return the size of
 * the address, or 0 for a host name. */
static size_t
srv_target(const struct dns_zone *zone, const struct synod_instance *instance, uint8_t *bytes,
           ldns_rdf **target)
{
	size_t size = parse_ip(instance->address, bytes);
	char first[40];

	sodium_bin2hex(first, sizeof first, bytes, size);
	memcpy(first + 2 * size, ".addr", sizeof ".addr");
	*target = size > 0 ? name_below(first, zone->domain) : name_below("", instance->address);
	return size;
}

static void
add_srv(struct response *response, const struct synod_instance *instance)
{
	const uint16_t numbers[] = {1, (uint16_t)instance->weight, (uint16_t)instance->port};
	uint8_t bytes[16];
	ldns_rdf *target;
	ldns_rr *record;

	srv_target(response->query->zone, instance, bytes, &target);
	if (target == NULL)
		return;
	record = answer_record(response, LDNS_RR_TYPE_SRV);
	for (size_t i = 0; i < 3; i++)
		ldns_rr_push_rdf(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, numbers[i]));
	ldns_rr_push_rdf(record, target);
	add_record(response, LDNS_SECTION_ANSWER, record);
}

/* Add the target's address to the additional section, which saves the resolver a query. */
static void
add_srv_target_address(struct response *response, const struct synod_instance *instance)
{
	const struct dns_zone *zone = response->query->zone;
	uint8_t bytes[16];
	ldns_rdf *target;
	size_t size = srv_target(zone, instance, bytes, &target);

	if (size > 0 && !has_address(response, ldns_pkt_additional(response->packet), bytes, size))
		add_record(response, LDNS_SECTION_ADDITIONAL,
		           push_ip(record_new(target, type_of(size), zone->ttl_s), bytes, size));
	else
		ldns_rdf_deep_free(target);
}

static void
push_text(ldns_rr *record, const char *text)
{
	uint8_t bytes[TEXT_MAX + 1];
	size_t size = strnlen(text, TEXT_MAX);

	bytes[0] = (uint8_t)size;
	memcpy(bytes + 1, text, size);
	ldns_rr_push_rdf(record, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_STR, size + 1, bytes));
}

static void
add_txt(struct response *response, const struct synod_instance *instance)
{
	ldns_rr *record = answer_record(response, LDNS_RR_TYPE_TXT);
	char text[TEXT_MAX + 1];

	snprintf(text, sizeof text, "id=%s", instance->id);
	push_text(record, text);
	for (size_t i = 0; i < instance->metadata_count; i++) {
		snprintf(text, sizeof text, "%s=%s", instance->metadata[i].name,
		         instance->metadata[i].value);
		push_text(record, text);
	}
	add_record(response, LDNS_SECTION_ANSWER, record);
}

/* Point to the instance's own name, which has its SRV and TXT records (RFC 6763). */
static void
add_ptr(struct response *response, const char *service, const char *id)
{
	char first[NAME_TEXT_MAX];
	ldns_rdf *target;
	ldns_rr *record;
	size_t used = 0;

	if (2 * strlen(id) + sizeof ".instance" + DNS_LABEL_MAX > sizeof first)
		return;
	for (const char *at = id; *at != '\0'; at++) {
		if (*at == '\\')
			first[used++] = '\\';
		first[used++] = *at;
	}
	snprintf(first + used, sizeof first - used, ".%s.instance", service);
	target = name_below(first, response->query->zone->domain);
	if (target == NULL)
		return; /* not a valid DNS name */
	record = answer_record(response, LDNS_RR_TYPE_PTR);
	ldns_rr_push_rdf(record, target);
	add_record(response, LDNS_SECTION_ANSWER, record);
}

static void
add_soa(struct response *response, ldns_pkt_section section)
{
	const struct dns_zone *zone = response->query->zone;
	ldns_rr *record =
		record_new(name_below("", response->query->apex), LDNS_RR_TYPE_SOA, zone->ttl_s);
	const uint32_t times_s[] = {3600, 600, 86400, zone->ttl_s};

	ldns_rr_push_rdf(record, name_below("ns", zone->domain));
	ldns_rr_push_rdf(record, name_below("hostmaster", zone->domain));
	ldns_rr_push_rdf(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, 1));
	for (size_t i = 0; i < 4; i++)
		ldns_rr_push_rdf(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_PERIOD, times_s[i]));
	add_record(response, section, record);
}

/* ---- responses ---- */

static struct response
response_begin(const struct dns_query *query)
{
	struct response response = {.query = query, .packet = ldns_pkt_new()};

	CHECK(response.packet != NULL);
	ldns_pkt_set_id(response.packet, ldns_pkt_id(query->packet));
	ldns_pkt_set_qr(response.packet, true);
	ldns_pkt_set_aa(response.packet, query->name_kind != DNS_OUT_OF_ZONE);
	ldns_pkt_set_rd(response.packet, ldns_pkt_rd(query->packet));
	ldns_pkt_set_opcode(response.packet, ldns_pkt_get_opcode(query->packet));
	response.size = DNS_HEADER_SIZE;
	if (query->question != NULL) {
		ldns_pkt_push_rr(response.packet, LDNS_SECTION_QUESTION,
		                 ldns_rr_clone(query->question));
		response.size += ldns_rdf_size(ldns_rr_owner(query->question)) + 4;
	}
	if (ldns_pkt_edns(query->packet)) {
		ldns_pkt_set_edns_udp_size(response.packet, DNS_UDP_SIZE_ADVERTISED);
		/* RFC 3225, 3: the DO bit is copied, although the zone is not signed. */
		ldns_pkt_set_edns_do(response.packet, ldns_pkt_edns_do(query->packet));
		response.size += OPT_SIZE;
	}
	return response;
}

static void
response_encode(struct response *response, struct buffer *out)
{
	uint8_t *bytes = NULL;
	size_t size = 0;

	ldns_pkt_set_tc(response->packet, response->is_truncated);
	if (ldns_pkt2wire(&bytes, response->packet, &size) == LDNS_STATUS_OK)
		buffer_append(out, bytes, size);
	free(bytes);
	ldns_pkt_free(response->packet);
}

void
dns_query_answer_code(const struct dns_query *query, uint8_t code, struct buffer *out)
{
	struct response response = response_begin(query);

	ldns_pkt_set_rcode(response.packet, code);
	if (code == LDNS_RCODE_NXDOMAIN)
		add_soa(&response, LDNS_SECTION_AUTHORITY);
	else
		ldns_pkt_set_aa(response.packet, false);
	response_encode(&response, out);
}

void
dns_query_fail(const struct dns_query *query, struct buffer *out)
{
	dns_query_answer_code(query, LDNS_RCODE_SERVFAIL, out);
}

/* A response without answers is NODATA: NOERROR with the SOA in the authority section. */
static void
response_finish(struct response *response, struct buffer *out)
{
	if (ldns_pkt_ancount(response->packet) == 0 && !response->is_truncated)
		add_soa(response, LDNS_SECTION_AUTHORITY);
	response_encode(response, out);
}

/* An instance with a host name has no address record.  Respond with a CNAME for the first one: a
 * CNAME must be the only record of its name. */
static void
add_cname(struct response *response, const struct synod_instance *instance)
{
	ldns_rr *record = answer_record(response, LDNS_RR_TYPE_CNAME);
	ldns_rdf *target = name_below("", instance->address);

	if (target == NULL) {
		ldns_rr_free(record);
		return;
	}
	ldns_rr_push_rdf(record, target);
	add_record(response, LDNS_SECTION_ANSWER, record);
}

void
dns_query_answer(const struct dns_query *query, const struct synod_instance *const *instances,
                 size_t count, bool exists, struct buffer *out)
{
	struct response response;
	uint8_t bytes[16];

	if (!exists || (query->name_kind == DNS_INSTANCE && count == 0)) {
		dns_query_answer_code(query, LDNS_RCODE_NXDOMAIN, out);
		return;
	}
	response = response_begin(query);
	for (size_t i = 0; i < count && !response.is_truncated; i++) {
		add_address(&response, instances[i]->address);
		if (wants(query, LDNS_RR_TYPE_SRV))
			add_srv(&response, instances[i]);
		if (wants(query, LDNS_RR_TYPE_TXT))
			add_txt(&response, instances[i]);
		if (query->name_kind == DNS_SERVICE && query->type == LDNS_RR_TYPE_PTR)
			add_ptr(&response, query->service, instances[i]->id);
	}
	for (size_t i = 0; i < count && !response.is_truncated && wants(query, LDNS_RR_TYPE_SRV);
	     i++)
		add_srv_target_address(&response, instances[i]);
	if (count > 0 && ldns_pkt_ancount(response.packet) == 0 &&
	    (query->type == LDNS_RR_TYPE_A || query->type == LDNS_RR_TYPE_AAAA) &&
	    parse_ip(instances[0]->address, bytes) == 0)
		add_cname(&response, instances[0]);
	response_finish(&response, out);
}

void
dns_query_answer_reverse(const struct dns_query *query, struct slice names, struct buffer *out)
{
	const char *at = (const char *)names.bytes;
	struct response response;

	/* Another server may know this address, and REFUSED makes the resolver ask it. */
	if (names.size == 0) {
		dns_query_answer_code(query, LDNS_RCODE_REFUSED, out);
		return;
	}
	response = response_begin(query);
	while (wants(query, LDNS_RR_TYPE_PTR) && at < (const char *)names.bytes + names.size) {
		const char *id = at + strlen(at) + 1;

		add_ptr(&response, at, id);
		at = id + strlen(id) + 1;
	}
	response_finish(&response, out);
}

/* Respond with the address that HEX.addr encodes. */
void
dns_query_answer_address(const struct dns_query *query, struct buffer *out)
{
	struct response response;
	uint8_t bytes[16];
	size_t size = strlen(query->instance) / 2;

	if ((size != 4 && size != 16) ||
	    strspn(query->instance, "0123456789abcdefABCDEF") != 2 * size ||
	    sodium_hex2bin(bytes, size, query->instance, 2 * size, NULL, NULL, NULL) != 0) {
		dns_query_answer_code(query, LDNS_RCODE_NXDOMAIN, out);
		return;
	}
	response = response_begin(query);
	if (wants(query, type_of(size)))
		add_record(&response, LDNS_SECTION_ANSWER,
		           push_ip(answer_record(&response, type_of(size)), bytes, size));
	response_finish(&response, out);
}

void
dns_query_answer_zone(const struct dns_query *query, struct buffer *out)
{
	struct response response = response_begin(query);
	struct address own;

	if (query->name_kind == DNS_APEX && wants(query, LDNS_RR_TYPE_SOA))
		add_soa(&response, LDNS_SECTION_ANSWER);
	if (query->name_kind == DNS_APEX && wants(query, LDNS_RR_TYPE_NS)) {
		ldns_rr *record = answer_record(&response, LDNS_RR_TYPE_NS);

		ldns_rr_push_rdf(record, name_below("ns", query->zone->domain));
		add_record(&response, LDNS_SECTION_ANSWER, record);
	}
	if (query->name_kind == DNS_NAME_SERVER &&
	    address_parse(query->zone->address, &own) == SYNOD_OK &&
	    strcmp(own.host, "0.0.0.0") != 0 && strcmp(own.host, "::") != 0)
		add_address(&response, own.host);
	response_finish(&response, out);
}

/* BADVERS is an extended response code: its upper bits are in the OPT record. */
void
dns_query_answer_badvers(const struct dns_query *query, struct buffer *out)
{
	struct response response = response_begin(query);

	ldns_pkt_set_edns_extended_rcode(response.packet, 1); /* BADVERS: 16 */
	response_encode(&response, out);
}
