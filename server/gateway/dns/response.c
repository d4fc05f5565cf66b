/* Builds DNS responses and their resource records, without allocating memory for each. */
#include "server/gateway/dns/response.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "shared/base/check.h"
#include "shared/net/address.h"
#include "shared/net/wildcard.h"

#define OPT_SIZE    11
#define TEXT_MAX    255
#define POINTER     0xc000u
#define POINTER_MAX 0x3fffu
#define FLAG_QR     0x8000u
#define FLAG_AA     0x0400u
#define FLAG_TC     0x0200u
#define FLAG_RD     0x0100u
#define FLAG_DO     0x8000u /* in the OPT record */

/* ---- fields ---- */

static void
put(struct dns_response *response, const void *bytes, size_t size)
{
	response->is_full |= size > response->size_max - response->size;
	if (response->is_full)
		return;
	memcpy(response->bytes + response->size, bytes, size);
	response->size += size;
}

static void
put_16(struct dns_response *response, unsigned value)
{
	put(response, &(uint16_t){htons((uint16_t)value)}, 2);
}

static void
put_32(struct dns_response *response, uint32_t value)
{
	put(response, &(uint32_t){htonl(value)}, 4);
}

/* Put NAME=VALUE, or only VALUE if NAME is NULL, as a character string.  A long one is cut. */
static void
put_pair(struct dns_response *response, const char *name, const char *value)
{
	char text[TEXT_MAX + 1];
	uint8_t size;

	snprintf(text, sizeof text, "%s%s%s", name != NULL ? name : "", name != NULL ? "=" : "",
	         value);
	size = (uint8_t)strlen(text);
	put(response, &size, 1);
	put(response, text, size);
}

/* ---- records ---- */

struct open_record {
	size_t begin, data; /* offsets */
	bool is_invalid;
};

/* Return the offset of the name. */
static size_t
put_name(struct dns_response *response, struct open_record *record, const char *const *parts)
{
	uint8_t wire[DNS_NAME_MAX];
	size_t offset = response->size, size = dns_name_encode(parts, wire);

	record->is_invalid |= size == 0;
	put(response, wire, size);
	return offset;
}

/* OWNER is NULL for the current one. */
static struct open_record
begin_record(struct dns_response *response, const char *owner, ldns_rr_type type)
{
	const char *current = (const char *)response->bytes + response->owner;
	struct open_record record = {.begin = response->size};

	if (owner != NULL)
		put_name(response, &record, DNS_PARTS(owner));
	else if (response->owner <= POINTER_MAX)
		put_16(response, POINTER | (unsigned)response->owner);
	else
		put(response, current, strlen(current) + 1);
	put_16(response, type);
	put_16(response, LDNS_RR_CLASS_IN);
	put_32(response, response->query->zone->ttl_s);
	put_16(response, 0);
	record.data = response->size;
	return record;
}

/* Return false if RECORD was left out. */
static bool
end_record(struct dns_response *response, const struct open_record *record)
{
	if (response->is_full || record->is_invalid) {
		response->is_truncated |= response->is_full && response->section == DNS_ANSWER;
		response->size = record->begin;
		return false;
	}
	ldns_write_uint16(response->bytes + record->data - 2,
	                  (uint16_t)(response->size - record->data));
	response->counts[response->section]++;
	response->has_data = true;
	return true;
}

void
dns_add_address(struct dns_response *response, const struct dns_ip *ip, ldns_rr_type asked)
{
	ldns_rr_type type = ip->size == 4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
	struct open_record record;

	if (ip->size == 0 || !dns_wants(asked, type))
		return;
	record = begin_record(response, NULL, type);
	put(response, ip->bytes, ip->size);
	end_record(response, &record);
}

size_t
dns_add_name(struct dns_response *response, ldns_rr_type type, const char *const *parts)
{
	struct open_record record = begin_record(response, NULL, type);
	size_t target = put_name(response, &record, parts);

	return end_record(response, &record) ? target : 0;
}

size_t
dns_add_srv(struct dns_response *response, unsigned weight, unsigned port, const struct dns_ip *ip,
            const char *host)
{
	struct open_record record = begin_record(response, NULL, LDNS_RR_TYPE_SRV);
	const char *domain = response->query->zone->domain;
	char hex[2 * sizeof ip->bytes + 1];
	size_t target;

	sodium_bin2hex(hex, sizeof hex, ip->bytes, ip->size);
	put_16(response, 1); /* the priority */
	put_16(response, weight);
	put_16(response, port);
	target = put_name(response, &record,
	                  ip->size > 0 ? DNS_PARTS(hex, "addr", domain) : DNS_PARTS(host));
	return end_record(response, &record) ? target : 0;
}

void
dns_add_instance_txt(struct dns_response *response, const struct synod_instance *instance)
{
	struct open_record record = begin_record(response, NULL, LDNS_RR_TYPE_TXT);

	put_pair(response, "id", instance->id);
	for (size_t i = 0; i < instance->metadata_count; i++)
		put_pair(response, instance->metadata[i].name, instance->metadata[i].value);
	end_record(response, &record);
}

void
dns_add_node_txt(struct dns_response *response, const struct synod_instance *node)
{
	static const char bare[] = "rfc1035-"; /* Consul's prefix for a value without its name */

	for (size_t i = 0; i < node->metadata_count; i++) {
		struct open_record record = begin_record(response, NULL, LDNS_RR_TYPE_TXT);
		const struct synod_pair *pair = &node->metadata[i];
		bool is_bare = strncasecmp(pair->name, bare, sizeof bare - 1) == 0;

		put_pair(response, is_bare ? NULL : pair->name, pair->value);
		end_record(response, &record);
	}
}

/* ---- the records of the zone itself ---- */

static void
add_soa(struct dns_response *response)
{
	const struct dns_zone *zone = response->query->zone;
	const uint32_t serial_and_times_s[] = {1, 3600, 600, 86400, zone->ttl_s};
	struct open_record record =
		begin_record(response, response->query->name.apex, LDNS_RR_TYPE_SOA);

	put_name(response, &record, DNS_PARTS("ns", zone->domain));
	put_name(response, &record, DNS_PARTS("hostmaster", zone->domain));
	for (size_t i = 0; i < 5; i++)
		put_32(response, serial_and_times_s[i]);
	end_record(response, &record);
}

static void
add_own_address(struct dns_response *response, ldns_rr_type asked)
{
	struct dns_ip ip = {0};
	struct address own;

	if (address_parse(response->query->zone->address, &own) == SYNOD_OK &&
	    !address_is_wildcard(own.host))
		ip = dns_ip_parse(own.host);
	dns_add_address(response, &ip, asked);
}

static void
add_name_server(struct dns_response *response)
{
	response->owner = dns_add_name(response, LDNS_RR_TYPE_NS,
	                               DNS_PARTS("ns", response->query->zone->domain));
	response->section = DNS_ADDITIONAL;
	if (response->owner != 0)
		add_own_address(response, LDNS_RR_TYPE_ANY);
}

static unsigned
add_encoded_address(struct dns_response *response, const char *hex, ldns_rr_type asked)
{
	size_t size = strlen(hex);
	struct dns_ip ip = {.size = (uint8_t)(size / 2)};

	if ((size != 8 && size != 32) ||
	    sodium_hex2bin(ip.bytes, ip.size, hex, size, NULL, NULL, NULL) != 0)
		return LDNS_RCODE_NXDOMAIN;
	dns_add_address(response, &ip, asked);
	return LDNS_RCODE_NOERROR;
}

unsigned
dns_add_zone_records(struct dns_response *response, const struct dns_name *name, ldns_rr_type asked)
{
	if (name->kind == DNS_ADDRESS)
		return add_encoded_address(response, name->key, asked);
	if (name->kind == DNS_APEX && dns_wants(asked, LDNS_RR_TYPE_SOA))
		add_soa(response);
	if (name->kind == DNS_APEX && dns_wants(asked, LDNS_RR_TYPE_NS))
		add_name_server(response);
	if (name->kind == DNS_NAME_SERVER)
		add_own_address(response, asked);
	return name->kind == DNS_NONEXISTENT ? LDNS_RCODE_NXDOMAIN : LDNS_RCODE_NOERROR;
}

/* ---- responses ---- */

struct dns_response
dns_response_begin(const struct dns_query *query, struct buffer *out)
{
	struct dns_response response = {
		.query = query,
		.out = out,
		.bytes = buffer_reserve(out, query->size_max),
		.size = DNS_HEADER_SIZE,
		.size_max = query->size_max - (ldns_pkt_edns(query->packet) ? OPT_SIZE : 0),
		.owner = DNS_HEADER_SIZE,
	};

	CHECK(response.bytes != NULL);
	if (query->question != NULL) {
		struct slice name = dns_query_wire_name(query);

		put(&response, name.bytes, name.size);
		put_16(&response, query->type);
		put_16(&response, ldns_rr_get_class(query->question));
	}
	return response;
}

/* RFC 6891, 6.1.  The DO bit is copied, although the zone is not signed (RFC 3225, 3). */
static void
add_opt(struct dns_response *response, unsigned code)
{
	response->size_max += OPT_SIZE;
	response->is_full = false;
	put(response, "", 1);
	put_16(response, LDNS_RR_TYPE_OPT);
	put_16(response, DNS_UDP_SIZE_ADVERTISED);
	put_16(response, code >> 4 << 8); /* the upper bits of the code, and version 0 */
	put_16(response, ldns_pkt_edns_do(response->query->packet) ? FLAG_DO : 0);
	put_16(response, 0);
	response->counts[DNS_ADDITIONAL]++;
}

static void
write_header(const struct dns_response *response, unsigned flags)
{
	const ldns_pkt *packet = response->query->packet;

	flags |= FLAG_QR | (unsigned)ldns_pkt_get_opcode(packet) << 11 |
	         (response->is_truncated ? FLAG_TC : 0) | (ldns_pkt_rd(packet) ? FLAG_RD : 0);
	ldns_write_uint16(response->bytes, ldns_pkt_id(packet));
	ldns_write_uint16(response->bytes + 2, (uint16_t)flags);
	ldns_write_uint16(response->bytes + 4, response->query->question != NULL);
	for (size_t i = 0; i <= DNS_ADDITIONAL; i++)
		ldns_write_uint16(response->bytes + 6 + 2 * i, response->counts[i]);
}

void
dns_response_end(struct dns_response *response, unsigned code)
{
	bool is_answer = code == LDNS_RCODE_NOERROR || code == LDNS_RCODE_NXDOMAIN;

	if (!is_answer) {
		*response = dns_response_begin(response->query, response->out);
	} else if (!response->has_data) {
		response->section = DNS_AUTHORITY;
		add_soa(response);
	}
	if (ldns_pkt_edns(response->query->packet))
		add_opt(response, code);
	write_header(response, (is_answer ? FLAG_AA : 0) | (code & 15));
	response->out->size += response->size;
}

void
dns_respond_with_error(const struct dns_query *query, unsigned code, struct buffer *out)
{
	struct dns_response response = dns_response_begin(query, out);

	dns_response_end(&response, code);
}
