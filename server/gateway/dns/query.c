/* Reads questions, and writes answers. */
#include "server/gateway/dns/query.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

#define HEADER_SIZE 12
#define OPT_SIZE    11
#define RECORD_SIZE 12  /* a name that stands before it already, type, class, ttl, length */
#define LABELS_MAX  127 /* in a name of 255 bytes */
#define TEXT_MAX    255
#define SEEN_WORDS  128
#define DATACENTER  "dc1" /* as Consul's clients write names in full: web.service.dc1.consul */

struct labels {
	char text[LABELS_MAX][DNS_LABEL_MAX + 1];
	unsigned count;
};

/* ---- names ---- */

/* Names of ours are of letters that a label may hold; all else is no name of ours. */
static bool
read_labels(const ldns_rdf *name, struct labels *labels)
{
	const uint8_t *bytes = ldns_rdf_data(name);
	size_t size = ldns_rdf_size(name);

	labels->count = 0;
	for (size_t at = 0; at < size && bytes[at] != 0; at += bytes[at] + 1u) {
		char *text = labels->text[labels->count];

		if (labels->count == LABELS_MAX || bytes[at] > DNS_LABEL_MAX ||
		    at + bytes[at] >= size)
			return false;
		memcpy(text, bytes + at + 1, bytes[at]);
		text[bytes[at]] = '\0';
		if (strlen(text) != bytes[at])
			return false;
		labels->count++;
	}
	return true;
}

/* Take the labels of DOMAIN off the end.  False: it is another domain. */
static bool
take_domain(struct labels *labels, const char *domain)
{
	const char *end = domain + strlen(domain);

	while (end > domain) {
		const char *begin = end;

		while (begin > domain && begin[-1] != '.')
			begin--;
		if (labels->count == 0 ||
		    strlen(labels->text[labels->count - 1]) != (size_t)(end - begin) ||
		    strncasecmp(labels->text[labels->count - 1], begin, (size_t)(end - begin)) != 0)
			return false;
		labels->count--;
		end = begin > domain ? begin - 1 : begin;
	}
	return true;
}

static enum dns_subject
read_service(struct dns_query *query, const struct labels *labels)
{
	const char *first = labels->text[0], *second = labels->text[1];

	if (labels->count > 2)
		return DNS_NOTHING;
	if (labels->count == 1 && first[0] == '_') /* the parent of _NAME._tcp or _NAME._TAG */
		return DNS_BETWEEN;
	if (labels->count == 2 && first[0] == '_' && second[0] == '_') {
		strcpy(query->service, first + 1);
		if (strcasecmp(second, "_tcp") != 0 && strcasecmp(second, "_udp") != 0)
			strcpy(query->tag, second + 1);
	} else {
		strcpy(query->service, labels->text[labels->count - 1]);
		if (labels->count == 2)
			strcpy(query->tag, first);
	}
	return DNS_SERVICE;
}

/* An id may have dots, and be several labels. */
static enum dns_subject
read_instance(struct dns_query *query, const struct labels *labels)
{
	size_t used = 0;

	strcpy(query->service, labels->text[labels->count - 1]);
	for (unsigned i = 0; i + 1 < labels->count && used < sizeof query->instance; i++)
		used += (size_t)snprintf(query->instance + used, sizeof query->instance - used,
		                         "%s%s", i > 0 ? "." : "", labels->text[i]);
	return used < sizeof query->instance ? DNS_INSTANCE : DNS_NOTHING;
}

/* An address has its parts, numbers or digits, in reverse order (RFC 1035, 3.5; RFC 3596, 2.5). */
static enum dns_subject
read_reverse(struct dns_query *query, const struct labels *labels, unsigned parts)
{
	char *text = query->address;
	uint8_t number[16];

	if (labels->count != parts)
		return DNS_ELSEWHERE;
	for (unsigned i = parts; i > 0; i--) {
		const char *part = labels->text[i - 1];

		if (strlen(part) > (parts == 4 ? 3 : 1))
			return DNS_ELSEWHERE;
		text = stpcpy(text, part);
		if (i > 1 && (parts == 4 || i % 4 == 1))
			*text++ = parts == 4 ? '.' : ':';
	}
	*text = '\0';
	return inet_pton(parts == 4 ? AF_INET : AF_INET6, query->address, number) == 1
	               ? DNS_REVERSE
	               : DNS_ELSEWHERE;
}

static enum dns_subject
subject_elsewhere(struct dns_query *query, struct labels *labels, unsigned count)
{
	static const struct {
		const char *domain;
		unsigned parts;
	} kinds[] = {{"in-addr.arpa", 4}, {"ip6.arpa", 32}};

	for (size_t i = 0; i < 2; i++) {
		labels->count = count;
		if (!take_domain(labels, kinds[i].domain))
			continue;
		query->apex = kinds[i].domain;
		return read_reverse(query, labels, kinds[i].parts);
	}
	return DNS_ELSEWHERE;
}

static enum dns_subject
subject_of(struct dns_query *query)
{
	struct labels labels;
	unsigned count;
	const char *kind;

	if (!read_labels(ldns_rr_owner(query->question), &labels))
		return DNS_ELSEWHERE;
	count = labels.count;
	if (!take_domain(&labels, query->zone->domain))
		return subject_elsewhere(query, &labels, count);
	if (labels.count == 0)
		return DNS_DOMAIN;
	kind = labels.text[--labels.count];
	if (labels.count == 0 && strcasecmp(kind, "ns") == 0)
		return DNS_SERVER;
	if (labels.count == 0 && strcasecmp(kind, DATACENTER) == 0)
		return DNS_BETWEEN;
	if (strcasecmp(kind, DATACENTER) == 0)
		kind = labels.text[--labels.count];
	if (strcasecmp(kind, "service") == 0)
		return labels.count > 0 ? read_service(query, &labels) : DNS_BETWEEN;
	if (strcasecmp(kind, "instance") == 0)
		return labels.count > 0 ? read_instance(query, &labels) : DNS_BETWEEN;
	if (strcasecmp(kind, "addr") != 0)
		return DNS_NOTHING;
	if (labels.count == 0)
		return DNS_BETWEEN;
	strcpy(query->instance, labels.text[0]);
	return labels.count == 1 ? DNS_ADDRESS : DNS_NOTHING;
}

/* ---- records ---- */

struct answer {
	const struct dns_query *query;
	ldns_pkt *packet;
	size_t size;
	bool is_cut;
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
answer_record(const struct answer *answer, ldns_rr_type type)
{
	return record_new(ldns_rdf_clone(ldns_rr_owner(answer->query->question)), type,
	                  answer->query->zone->ttl_s);
}

/* RECORD is the answer's, or gone where there is no room: then, if it belongs to what was asked
 * for, the answer is marked as cut. */
static void
add(struct answer *answer, ldns_pkt_section section, ldns_rr *record)
{
	size_t size = RECORD_SIZE;

	for (size_t i = 0; i < ldns_rr_rd_count(record); i++)
		size += ldns_rdf_size(ldns_rr_rdf(record, i));
	if (section != LDNS_SECTION_ANSWER)
		size += ldns_rdf_size(ldns_rr_owner(record));
	if (answer->is_cut || answer->size + size > answer->query->size_max) {
		answer->is_cut = answer->is_cut || section == LDNS_SECTION_ANSWER;
		ldns_rr_free(record);
		return;
	}
	answer->size += size;
	CHECK(ldns_pkt_push_rr(answer->packet, section, record));
}

#define NAME_TEXT_MAX 600 /* 255 bytes, if each is escaped */

static ldns_rdf *
name_below(const char *first, const char *domain)
{
	char text[NAME_TEXT_MAX + 256];

	snprintf(text, sizeof text, "%s%s%s.", first, first[0] ? "." : "", domain);
	return ldns_dname_new_frm_str(text);
}

/* The number in TEXT.  Its size, 4 or 16; 0: it is a name. */
static size_t
read_number(const char *text, uint8_t *bytes)
{
	if (inet_pton(AF_INET, text, bytes) == 1)
		return 4;
	return inet_pton(AF_INET6, text, bytes) == 1 ? 16 : 0;
}

static ldns_rr *
add_number(ldns_rr *record, const uint8_t *bytes, size_t size)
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

/* Several instances on one machine have one address, which is told once.  Most are told apart by a
 * bit of their hash (Bloom 1970). */
static bool
is_told(struct answer *answer, const ldns_rr_list *records, const uint8_t *bytes, size_t size)
{
	uint32_t hash = 2166136261u;
	uint64_t *word, bit;
	bool is_likely;

	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * 16777619u;
	word = &answer->seen[hash / 64 % SEEN_WORDS];
	bit = UINT64_C(1) << (hash % 64);
	is_likely = (*word & bit) != 0;
	*word |= bit;
	for (size_t i = 0; is_likely && i < ldns_rr_list_rr_count(records); i++) {
		const ldns_rr *record = ldns_rr_list_rr(records, i);
		const ldns_rdf *number = ldns_rr_rdf(record, 0);

		if (ldns_rr_get_type(record) == type_of(size) &&
		    memcmp(ldns_rdf_data(number), bytes, size) == 0)
			return true;
	}
	return false;
}

static void
add_address(struct answer *answer, const char *text)
{
	uint8_t bytes[16];
	size_t size = read_number(text, bytes);

	if (size > 0 && wants(answer->query, type_of(size)) &&
	    !is_told(answer, ldns_pkt_answer(answer->packet), bytes, size))
		add(answer, LDNS_SECTION_ANSWER,
		    add_number(answer_record(answer, type_of(size)), bytes, size));
}

/* SRV names its target: a number gets a name that says it.  Its size; 0: it is a name. */
static size_t
target_of(const struct dns_zone *zone, const struct synod_instance *instance, uint8_t *bytes,
          ldns_rdf **target)
{
	size_t size = read_number(instance->address, bytes);
	char first[40] = "";

	for (size_t i = 0; i < size; i++)
		snprintf(first + 2 * i, 3, "%02x", bytes[i]);
	if (size > 0)
		strcat(first, ".addr");
	*target = size > 0 ? name_below(first, zone->domain) : name_below("", instance->address);
	return size;
}

static void
add_service(struct answer *answer, const struct synod_instance *instance)
{
	const uint16_t numbers[] = {1, (uint16_t)instance->weight, (uint16_t)instance->port};
	uint8_t bytes[16];
	ldns_rdf *target;
	ldns_rr *record;

	target_of(answer->query->zone, instance, bytes, &target);
	if (target == NULL)
		return;
	record = answer_record(answer, LDNS_RR_TYPE_SRV);
	for (size_t i = 0; i < 3; i++)
		ldns_rr_push_rdf(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, numbers[i]));
	ldns_rr_push_rdf(record, target);
	add(answer, LDNS_SECTION_ANSWER, record);
}

/* The number of a target, so that nobody has to ask for it. */
static void
add_target(struct answer *answer, const struct synod_instance *instance)
{
	const struct dns_zone *zone = answer->query->zone;
	uint8_t bytes[16];
	ldns_rdf *target;
	size_t size = target_of(zone, instance, bytes, &target);

	if (size > 0 && !is_told(answer, ldns_pkt_additional(answer->packet), bytes, size))
		add(answer, LDNS_SECTION_ADDITIONAL,
		    add_number(record_new(target, type_of(size), zone->ttl_s), bytes, size));
	else
		ldns_rdf_deep_free(target);
}

static void
push_text(ldns_rr *record, const char *text)
{
	uint8_t bytes[TEXT_MAX + 1];
	size_t size = strlen(text) < TEXT_MAX ? strlen(text) : TEXT_MAX;

	bytes[0] = (uint8_t)size;
	memcpy(bytes + 1, text, size);
	ldns_rr_push_rdf(record, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_STR, size + 1, bytes));
}

static void
add_text(struct answer *answer, const struct synod_instance *instance)
{
	ldns_rr *record = answer_record(answer, LDNS_RR_TYPE_TXT);
	char text[TEXT_MAX + 1];

	snprintf(text, sizeof text, "id=%s", instance->id);
	push_text(record, text);
	for (size_t i = 0; i < instance->metadata_count; i++) {
		snprintf(text, sizeof text, "%s=%s", instance->metadata[i].name,
		         instance->metadata[i].value);
		push_text(record, text);
	}
	add(answer, LDNS_SECTION_ANSWER, record);
}

/* The name of an instance, where SRV and TXT say the rest (RFC 6763). */
static void
add_pointer(struct answer *answer, const char *service, const char *id)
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
	target = name_below(first, answer->query->zone->domain);
	if (target == NULL)
		return; /* no name of DNS */
	record = answer_record(answer, LDNS_RR_TYPE_PTR);
	ldns_rr_push_rdf(record, target);
	add(answer, LDNS_SECTION_ANSWER, record);
}

static void
add_authority(struct answer *answer, ldns_pkt_section section)
{
	const struct dns_zone *zone = answer->query->zone;
	ldns_rr *record =
		record_new(name_below("", answer->query->apex), LDNS_RR_TYPE_SOA, zone->ttl_s);
	const uint32_t times_s[] = {3600, 600, 86400, zone->ttl_s};

	ldns_rr_push_rdf(record, name_below("ns", zone->domain));
	ldns_rr_push_rdf(record, name_below("hostmaster", zone->domain));
	ldns_rr_push_rdf(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, 1));
	for (size_t i = 0; i < 4; i++)
		ldns_rr_push_rdf(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_PERIOD, times_s[i]));
	add(answer, section, record);
}

/* ---- answers ---- */

static struct answer
answer_begin(const struct dns_query *query)
{
	struct answer answer = {.query = query, .packet = ldns_pkt_new()};

	CHECK(answer.packet != NULL);
	ldns_pkt_set_id(answer.packet, ldns_pkt_id(query->packet));
	ldns_pkt_set_qr(answer.packet, true);
	ldns_pkt_set_aa(answer.packet, query->subject != DNS_ELSEWHERE);
	ldns_pkt_set_rd(answer.packet, ldns_pkt_rd(query->packet));
	ldns_pkt_set_opcode(answer.packet, ldns_pkt_get_opcode(query->packet));
	answer.size = HEADER_SIZE;
	if (query->question != NULL) {
		ldns_pkt_push_rr(answer.packet, LDNS_SECTION_QUESTION,
		                 ldns_rr_clone(query->question));
		answer.size += ldns_rdf_size(ldns_rr_owner(query->question)) + 4;
	}
	if (ldns_pkt_edns(query->packet)) {
		ldns_pkt_set_edns_udp_size(answer.packet, DNS_UDP_SIZE_OWN);
		/* RFC 3225, 3: the DO bit is copied, although the zone is not signed. */
		ldns_pkt_set_edns_do(answer.packet, ldns_pkt_edns_do(query->packet));
		answer.size += OPT_SIZE;
	}
	return answer;
}

static void
answer_end(struct answer *answer, struct buffer *out)
{
	uint8_t *bytes = NULL;
	size_t size = 0;

	ldns_pkt_set_tc(answer->packet, answer->is_cut);
	if (ldns_pkt2wire(&bytes, answer->packet, &size) == LDNS_STATUS_OK)
		buffer_append(out, bytes, size);
	free(bytes);
	ldns_pkt_free(answer->packet);
}

static void
answer_code(const struct dns_query *query, uint8_t code, struct buffer *out)
{
	struct answer answer = answer_begin(query);

	ldns_pkt_set_rcode(answer.packet, code);
	if (code == LDNS_RCODE_NXDOMAIN)
		add_authority(&answer, LDNS_SECTION_AUTHORITY);
	else
		ldns_pkt_set_aa(answer.packet, false);
	answer_end(&answer, out);
}

void
dns_query_fail(const struct dns_query *query, struct buffer *out)
{
	answer_code(query, LDNS_RCODE_SERVFAIL, out);
}

/* A name without the wanted records is there all the same: only the SOA says that there are none.
 */
static void
answer_finish(struct answer *answer, struct buffer *out)
{
	if (ldns_pkt_ancount(answer->packet) == 0 && !answer->is_cut)
		add_authority(answer, LDNS_SECTION_AUTHORITY);
	answer_end(answer, out);
}

/* Instances that are known by a name have no number here: who asks for one is sent to the first
 * name, which must stand alone. */
static void
add_alias(struct answer *answer, const struct synod_instance *instance)
{
	ldns_rr *record = answer_record(answer, LDNS_RR_TYPE_CNAME);
	ldns_rdf *target = name_below("", instance->address);

	if (target == NULL) {
		ldns_rr_free(record);
		return;
	}
	ldns_rr_push_rdf(record, target);
	add(answer, LDNS_SECTION_ANSWER, record);
}

void
dns_query_answer(const struct dns_query *query, const struct synod_instance *const *instances,
                 size_t count, bool exists, struct buffer *out)
{
	struct answer answer;
	uint8_t bytes[16];

	if (!exists || (query->subject == DNS_INSTANCE && count == 0)) {
		answer_code(query, LDNS_RCODE_NXDOMAIN, out);
		return;
	}
	answer = answer_begin(query);
	for (size_t i = 0; i < count && !answer.is_cut; i++) {
		add_address(&answer, instances[i]->address);
		if (wants(query, LDNS_RR_TYPE_SRV))
			add_service(&answer, instances[i]);
		if (wants(query, LDNS_RR_TYPE_TXT))
			add_text(&answer, instances[i]);
		if (query->subject == DNS_SERVICE && query->type == LDNS_RR_TYPE_PTR)
			add_pointer(&answer, query->service, instances[i]->id);
	}
	for (size_t i = 0; i < count && !answer.is_cut && wants(query, LDNS_RR_TYPE_SRV); i++)
		add_target(&answer, instances[i]);
	if (count > 0 && ldns_pkt_ancount(answer.packet) == 0 &&
	    (query->type == LDNS_RR_TYPE_A || query->type == LDNS_RR_TYPE_AAAA) &&
	    read_number(instances[0]->address, bytes) == 0)
		add_alias(&answer, instances[0]);
	answer_finish(&answer, out);
}

void
dns_query_point(const struct dns_query *query, struct slice names, struct buffer *out)
{
	const char *at = (const char *)names.bytes;
	struct answer answer;

	/* Others know who else is there: whoever is refused goes on to ask them. */
	if (names.size == 0) {
		answer_code(query, LDNS_RCODE_REFUSED, out);
		return;
	}
	answer = answer_begin(query);
	while (wants(query, LDNS_RR_TYPE_PTR) && at < (const char *)names.bytes + names.size) {
		const char *id = at + strlen(at) + 1;

		add_pointer(&answer, at, id);
		at = id + strlen(id) + 1;
	}
	answer_finish(&answer, out);
}

/* What HEX.addr says. */
static void
answer_address(const struct dns_query *query, struct buffer *out)
{
	struct answer answer;
	uint8_t bytes[16];
	size_t size = strlen(query->instance) / 2;

	for (size_t i = 0; i < size && size <= 16; i++)
		if (sscanf(query->instance + 2 * i, "%2hhx", &bytes[i]) != 1)
			size = 0;
	if ((size != 4 && size != 16) ||
	    strspn(query->instance, "0123456789abcdefABCDEF") != 2 * size) {
		answer_code(query, LDNS_RCODE_NXDOMAIN, out);
		return;
	}
	answer = answer_begin(query);
	if (wants(query, type_of(size)))
		add(&answer, LDNS_SECTION_ANSWER,
		    add_number(answer_record(&answer, type_of(size)), bytes, size));
	answer_finish(&answer, out);
}

static void
answer_domain(const struct dns_query *query, struct buffer *out)
{
	struct answer answer = answer_begin(query);
	struct address own;

	if (query->subject == DNS_DOMAIN && wants(query, LDNS_RR_TYPE_SOA))
		add_authority(&answer, LDNS_SECTION_ANSWER);
	if (query->subject == DNS_DOMAIN && wants(query, LDNS_RR_TYPE_NS)) {
		ldns_rr *record = answer_record(&answer, LDNS_RR_TYPE_NS);

		ldns_rr_push_rdf(record, name_below("ns", query->zone->domain));
		add(&answer, LDNS_SECTION_ANSWER, record);
	}
	if (query->subject == DNS_SERVER && address_parse(query->zone->address, &own) == SYNOD_OK &&
	    strcmp(own.host, "0.0.0.0") != 0 && strcmp(own.host, "::") != 0)
		add_address(&answer, own.host);
	answer_finish(&answer, out);
}

/* ---- reading ---- */

/* What cannot be read further than its head. */
static enum dns_next
refuse_bytes(struct slice bytes, struct buffer *out)
{
	uint8_t head[HEADER_SIZE] = {0};

	memcpy(head, bytes.bytes, 2);
	head[2] = (uint8_t)(0x80 | (bytes.bytes[2] & 0x79)); /* an answer, same operation, RD */
	head[3] = LDNS_RCODE_FORMERR;
	buffer_append(out, head, sizeof head);
	return DNS_ANSWERED;
}

static enum dns_next
refuse(const struct dns_query *query, uint8_t code, struct buffer *out)
{
	answer_code(query, code, out);
	return DNS_ANSWERED;
}

/* The code is one of twelve bits: those above the first four stand in the OPT record. */
static enum dns_next
refuse_version(const struct dns_query *query, struct buffer *out)
{
	struct answer answer = answer_begin(query);

	ldns_pkt_set_edns_extended_rcode(answer.packet, 1); /* BADVERS: 16 */
	answer_end(&answer, out);
	return DNS_ANSWERED;
}

static size_t
size_for(const ldns_pkt *packet, bool is_stream)
{
	size_t size = ldns_pkt_edns(packet) ? ldns_pkt_edns_udp_size(packet) : DNS_UDP_SIZE;

	if (is_stream)
		return UINT16_MAX;
	return size < DNS_UDP_SIZE       ? DNS_UDP_SIZE
	       : size > DNS_UDP_SIZE_MAX ? DNS_UDP_SIZE_MAX
	                                 : size;
}

/* Count the OPT records of the query in BYTES.  ldns removes them, and a TSIG record, from the
 * additional section. */
static size_t
count_opt_records(const ldns_pkt *packet, struct slice bytes)
{
	size_t sent = (size_t)bytes.bytes[10] << 8 | bytes.bytes[11];

	return sent - ldns_rr_list_rr_count(ldns_pkt_additional(packet)) -
	       (ldns_pkt_tsig(packet) != NULL);
}

/* Return the error for a query type that does not ask for records of one name, or NOERROR. */
static uint8_t
check_type(ldns_rr_type type)
{
	switch (type) {
	case LDNS_RR_TYPE_AXFR: /* an empty NOERROR would be a broken transfer (RFC 5936, 2.2) */
	case LDNS_RR_TYPE_IXFR: return LDNS_RCODE_REFUSED;
	case LDNS_RR_TYPE_MAILA:
	case LDNS_RR_TYPE_MAILB:
	case LDNS_RR_TYPE_TKEY: return LDNS_RCODE_NOTIMPL;
	case LDNS_RR_TYPE_OPT:
	case LDNS_RR_TYPE_TSIG: return LDNS_RCODE_FORMERR;
	default: return LDNS_RCODE_NOERROR;
	}
}

enum dns_next
dns_query_read(const struct dns_zone *zone, struct slice bytes, bool is_stream,
               struct dns_query *query, struct buffer *out)
{
	*query = (struct dns_query){.zone = zone, .subject = DNS_ELSEWHERE, .apex = zone->domain};
	if (bytes.size < HEADER_SIZE || (bytes.bytes[2] & 0x80) != 0)
		return DNS_SILENT;
	if (ldns_wire2pkt(&query->packet, bytes.bytes, bytes.size) != LDNS_STATUS_OK) {
		query->packet = NULL;
		return refuse_bytes(bytes, out);
	}
	query->size_max = size_for(query->packet, is_stream);
	if (ldns_pkt_get_opcode(query->packet) != LDNS_PACKET_QUERY)
		return refuse(query, LDNS_RCODE_NOTIMPL, out);
	if (ldns_pkt_qdcount(query->packet) != 1)
		return refuse(query, LDNS_RCODE_FORMERR, out);
	query->question = ldns_rr_list_rr(ldns_pkt_question(query->packet), 0);
	query->type = ldns_rr_get_type(query->question);
	if (ldns_pkt_edns(query->packet) && ldns_pkt_edns_version(query->packet) != 0)
		return refuse_version(query, out);
	if (count_opt_records(query->packet, bytes) > 1) /* RFC 6891, 6.1.1 */
		return refuse(query, LDNS_RCODE_FORMERR, out);
	if (check_type(query->type) != LDNS_RCODE_NOERROR)
		return refuse(query, check_type(query->type), out);
	if (ldns_rr_get_class(query->question) == LDNS_RR_CLASS_IN ||
	    ldns_rr_get_class(query->question) == LDNS_RR_CLASS_ANY)
		query->subject = subject_of(query);
	switch (query->subject) {
	case DNS_SERVICE:
	case DNS_INSTANCE:
	case DNS_REVERSE: return DNS_ASK;
	case DNS_ADDRESS: answer_address(query, out); return DNS_ANSWERED;
	case DNS_NOTHING: return refuse(query, LDNS_RCODE_NXDOMAIN, out);
	case DNS_ELSEWHERE: return refuse(query, LDNS_RCODE_REFUSED, out);
	default: answer_domain(query, out); return DNS_ANSWERED;
	}
}

void
dns_query_fini(struct dns_query *query)
{
	ldns_pkt_free(query->packet);
	query->packet = NULL;
}
