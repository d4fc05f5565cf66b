/* Classifies and encodes domain names. */
#include "server/gateway/dns/name.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define LABELS_MAX 127 /* in a name of 255 bytes */

struct labels {
	char text[LABELS_MAX][DNS_LABEL_MAX + 1];
	unsigned count;
};

/* Split WIRE into C strings.  Return false if a label contains a zero byte. */
static bool
split_labels(struct slice wire, struct labels *labels)
{
	const uint8_t *bytes = wire.bytes;
	size_t size = wire.size;

	labels->count = 0;
	if (size > DNS_NAME_MAX)
		return false;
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

/* Remove SUFFIX from the end of LABELS.  Return false, and change nothing, if it is not there. */
static bool
strip(struct labels *labels, const char *suffix)
{
	const char *end = suffix + strlen(suffix);
	unsigned count = labels->count;

	while (end > suffix) {
		const char *begin = end;

		while (begin > suffix && begin[-1] != '.')
			begin--;
		if (count == 0 || strlen(labels->text[count - 1]) != (size_t)(end - begin) ||
		    strncasecmp(labels->text[count - 1], begin, (size_t)(end - begin)) != 0)
			return false;
		count--;
		end = begin > suffix ? begin - 1 : begin;
	}
	labels->count = count;
	return true;
}

/* Remove the datacenter, as in web.service.dc1.consul, or Consul's explicit form, as in
 * web.service.default.ns.default.ap.dc1.dc.consul.  Return false if it names another place. */
static bool
strip_location(struct labels *labels, const char *datacenter)
{
	if (strip(labels, datacenter))
		return true;
	for (;;) {
		const char *value;

		if (strip(labels, "dc"))
			value = datacenter;
		else if (strip(labels, "ns") || strip(labels, "ap"))
			value = "default";
		else
			return true;
		if (labels->count > 0 && !strip(labels, value))
			return false;
	}
}

/* The labels fit, because their wire format is longer. */
static void
take_key(struct dns_name *name, const struct labels *labels)
{
	char *end = name->key;

	for (unsigned i = 0; i < labels->count; i++)
		end = stpcpy(stpcpy(end, i > 0 ? "." : ""), labels->text[i]);
}

static bool
is_rfc_2782(const struct labels *labels)
{
	return labels->count == 2 && labels->text[0][0] == '_' && labels->text[1][0] == '_';
}

static enum dns_name_kind
parse_rfc_2782(struct dns_name *name, struct labels *labels)
{
	stpcpy(name->service, labels->text[0] + 1);
	if (!strip(labels, "_tcp") && !strip(labels, "_udp"))
		stpcpy(name->key, labels->text[1] + 1);
	return DNS_SERVICE;
}

/* LABELS are those before the label of KIND. */
static enum dns_name_kind
parse_below(struct dns_name *name, struct labels *labels, enum dns_name_kind kind)
{
	if (labels->count == 0)
		return DNS_EMPTY_NON_TERMINAL;
	if (kind == DNS_SERVICE && is_rfc_2782(labels))
		return parse_rfc_2782(name, labels);
	if (kind == DNS_SERVICE || kind == DNS_INSTANCE)
		stpcpy(name->service, labels->text[--labels->count]);
	take_key(name, labels);
	return kind;
}

static enum dns_name_kind
parse_in_domain(const struct dns_zone *zone, struct dns_name *name, struct labels *labels)
{
	if (labels->count == 0)
		return DNS_APEX;
	if (labels->count == 1 && strip(labels, "ns"))
		return DNS_NAME_SERVER;
	if (!strip_location(labels, zone->datacenter))
		return DNS_NONEXISTENT;
	if (labels->count == 0 || (labels->count == 1 && labels->text[0][0] == '_'))
		return DNS_EMPTY_NON_TERMINAL;
	if (is_rfc_2782(labels) || strip(labels, "service"))
		return parse_below(name, labels, DNS_SERVICE);
	if (strip(labels, "instance"))
		return parse_below(name, labels, DNS_INSTANCE);
	if (strip(labels, "node"))
		return parse_below(name, labels, DNS_NODE);
	return strip(labels, "addr") ? parse_below(name, labels, DNS_ADDRESS) : DNS_NONEXISTENT;
}

/* The labels are the address's octets or nibbles in reverse order (RFC 1035, 3.5; RFC 3596,
 * 2.5). */
static enum dns_name_kind
parse_reverse_name(struct dns_name *name, const struct labels *labels, unsigned parts)
{
	char *text = name->key;

	if (labels->count != parts)
		return DNS_OUT_OF_ZONE;
	for (unsigned i = parts; i > 0; i--) {
		const char *part = labels->text[i - 1];

		if (strlen(part) > (parts == 4 ? 3 : 1))
			return DNS_OUT_OF_ZONE;
		text = stpcpy(text, part);
		if (i > 1 && (parts == 4 || i % 4 == 1))
			*text++ = parts == 4 ? '.' : ':';
	}
	*text = '\0';
	name->apex = parts == 4 ? "in-addr.arpa" : "ip6.arpa";
	return dns_ip_parse(name->key).size == (parts == 4 ? 4 : 16) ? DNS_REVERSE
	                                                             : DNS_OUT_OF_ZONE;
}

void
dns_name_parse(const struct dns_zone *zone, struct slice wire, struct dns_name *name)
{
	struct labels labels;

	*name = (struct dns_name){.kind = DNS_OUT_OF_ZONE, .apex = zone->domain};
	if (!split_labels(wire, &labels))
		return;
	if (strip(&labels, zone->domain))
		name->kind = parse_in_domain(zone, name, &labels);
	else if (strip(&labels, "in-addr.arpa"))
		name->kind = parse_reverse_name(name, &labels, 4);
	else if (strip(&labels, "ip6.arpa"))
		name->kind = parse_reverse_name(name, &labels, 32);
}

void
dns_name_parse_text(const struct dns_zone *zone, const char *text, struct dns_name *name)
{
	uint8_t wire[DNS_NAME_MAX];

	dns_name_parse(zone, (struct slice){wire, dns_name_encode(DNS_PARTS(text), wire)}, name);
}

size_t
dns_name_encode(const char *const *parts, uint8_t wire[DNS_NAME_MAX])
{
	size_t used = 0;

	for (; *parts != NULL; parts++) {
		const char *label = *parts;

		for (;;) {
			size_t size = (size_t)(strchrnul(label, '.') - label);

			if (size == 0 || size > DNS_LABEL_MAX || used + size + 2 > DNS_NAME_MAX)
				return 0;
			wire[used] = (uint8_t)size;
			memcpy(wire + used + 1, label, size);
			used += size + 1;
			if (label[size] == '\0' || (label[size + 1] == '\0' && parts[1] == NULL))
				break;
			label += size + 1;
		}
	}
	wire[used] = 0;
	return used + 1;
}

struct dns_ip
dns_ip_parse(const char *text)
{
	struct dns_ip ip = {0};

	if (inet_pton(AF_INET, text, ip.bytes) == 1)
		ip.size = 4;
	else if (inet_pton(AF_INET6, text, ip.bytes) == 1)
		ip.size = 16;
	return ip;
}
