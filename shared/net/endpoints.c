/* The list of the members' addresses: parsing it, and what is learnt on the way. */
#include "shared/net/endpoints.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/net/naming.h"

#define HOST_SIZE_MAX 253 /* RFC 1035 */
#define BLANKS        " \t\r\n"

static bool
port_is_valid(const char *port, size_t size)
{
	unsigned number = 0;

	if (size == 0 || size > 5)
		return false;
	for (size_t i = 0; i < size; i++) {
		if (port[i] < '0' || port[i] > '9')
			return false;
		number = number * 10 + (unsigned)(port[i] - '0');
	}
	return number >= 1 && number <= 65535;
}

static bool
host_is_valid(const char *host, size_t size)
{
	bool is_bracketed = size > 2 && host[0] == '[' && host[size - 1] == ']';

	if (size == 0 || size > HOST_SIZE_MAX)
		return false;
	if (is_bracketed) {
		host++;
		size -= 2;
		if (naming_check_ipv6(host, size) != NULL)
			return false;
	}
	for (size_t i = 0; i < size; i++) {
		unsigned char c = (unsigned char)host[i];

		if (c <= ' ' || c >= 0x7f || strchr("/[],@?#", c) != NULL)
			return false;
		if (c == ':' && !is_bracketed)
			return false;
	}
	return true;
}

/* Where the colon before the port stands, or SIZE when there is no port. */
static size_t
port_offset(const char *text, size_t size)
{
	for (size_t i = size; i > 0; i--) {
		if (text[i - 1] == ']')
			break;
		if (text[i - 1] == ':')
			return i - 1;
	}
	return size;
}

/* One address in its normal form "HOST:PORT", into OUT (ENDPOINT_SIZE_MAX). */
static int
parse_one(const char *text, size_t size, char *out)
{
	size_t host_size = port_offset(text, size);
	const char *port = ENDPOINT_PORT_DEFAULT;
	size_t port_size = strlen(port);

	/* A port alone would be the name of a host, and even an address: 0.0.29.4. */
	if (host_size == size && port_is_valid(text, size))
		return SYNOD_BAD_ARGUMENT;
	if (host_size < size) {
		port = text + host_size + 1;
		port_size = size - host_size - 1;
	}
	if (!host_is_valid(text, host_size) || !port_is_valid(port, port_size))
		return SYNOD_BAD_ARGUMENT;
	snprintf(out, ENDPOINT_SIZE_MAX, "%.*s:%.*s", (int)host_size, text, (int)port_size, port);
	return SYNOD_OK;
}

static bool
is_known(const struct endpoints *endpoints, const char *address)
{
	for (unsigned i = 0; i < endpoints->count; i++)
		if (strcmp(endpoints->addresses[i], address) == 0)
			return true;
	return false;
}

static int
put(struct endpoints *endpoints, unsigned index, const char *address)
{
	size_t size = strlen(address) + 1;
	struct endpoint_text *text = malloc(sizeof *text + size);

	if (text == NULL)
		return SYNOD_NO_MEMORY;
	memcpy(text->text, address, size);
	text->next = endpoints->texts;
	endpoints->texts = text;
	endpoints->addresses[index] = text->text;
	endpoints->are_retired[index] = false;
	return SYNOD_OK;
}

/* The same address twice is one endpoint. */
static int
add(struct endpoints *endpoints, const char *address)
{
	int error;

	if (is_known(endpoints, address))
		return SYNOD_OK;
	if (endpoints->count == ENDPOINTS_MAX)
		return SYNOD_BAD_ARGUMENT;
	error = put(endpoints, endpoints->count, address);
	if (error == SYNOD_OK)
		endpoints->count++;
	return error;
}

static int
parse_list(struct endpoints *endpoints, const char *text)
{
	for (;;) {
		char address[ENDPOINT_SIZE_MAX];
		size_t size;
		int error;

		text += strspn(text, BLANKS);
		size = strcspn(text, "," BLANKS);
		error = parse_one(text, size, address);
		if (error == SYNOD_OK)
			error = add(endpoints, address);
		if (error != SYNOD_OK)
			return error;
		text += size;
		text += strspn(text, BLANKS);
		if (*text == '\0')
			return SYNOD_OK;
		if (*text++ != ',')
			return SYNOD_BAD_ARGUMENT;
	}
}

int
endpoints_init(struct endpoints *endpoints, const char *text)
{
	int error;

	*endpoints = (struct endpoints){0};
	if (pthread_mutex_init(&endpoints->lock, NULL) != 0)
		return SYNOD_NO_MEMORY;
	error = parse_list(endpoints, text);
	endpoints->given_count = endpoints->count;
	if (error != SYNOD_OK)
		endpoints_fini(endpoints);
	return error;
}

/* Of "[fe80::1]:7400", or NULL. */
static const char *
what_is_wrong_in_brackets(const char *word)
{
	size_t inside = word[0] == '[' ? strcspn(word + 1, "]") : 0;

	return inside > 0 && word[inside + 1] == ']' ? naming_check_ipv6(word + 1, inside) : NULL;
}

/* What is wrong with WORD, which is no address. */
static const char *
hint_for(const char *word)
{
	size_t size = strlen(word);
	size_t host_size = port_offset(word, size);

	if (strstr(word, "://") != NULL)
		return "expected HOST:PORT without a scheme such as \"http://\"";
	if (port_is_valid(word, size))
		return "a host is missing before the port: expected HOST:PORT";
	if (size > 0 && host_size == size - 1)
		return "a port is missing after the colon: expected HOST:PORT";
	if (size > 0 && host_size == 0)
		return "a host is missing before the colon: expected HOST:PORT";
	if (what_is_wrong_in_brackets(word) != NULL)
		return what_is_wrong_in_brackets(word);
	if (host_size < size && host_is_valid(word, host_size))
		return "the port must be a number from 1 to 65535";
	return "expected HOST:PORT, with IPv6 in brackets: [::1]:7400";
}

/* TEXT begins with a word of SIZE bytes that is no address. */
static void
explain_word(const char *text, size_t word_size, char *why, size_t size)
{
	int length = word_size < ENDPOINT_SIZE_MAX ? (int)word_size : ENDPOINT_SIZE_MAX;
	char word[ENDPOINT_SIZE_MAX + 1];

	snprintf(word, sizeof word, "%.*s", length, text);
	if (word_size == 0)
		snprintf(why, size, "an address is missing before or after a comma");
	else
		snprintf(why, size, "invalid address '%s': %s", word, hint_for(word));
}

void
endpoints_explain(const char *text, char *why, size_t size)
{
	unsigned count = 0;

	why[0] = '\0';
	for (;;) {
		char address[ENDPOINT_SIZE_MAX];
		size_t word_size;

		text += strspn(text, BLANKS);
		word_size = strcspn(text, "," BLANKS);
		if (parse_one(text, word_size, address) != SYNOD_OK) {
			explain_word(text, word_size, why, size);
			return;
		}
		text += word_size;
		text += strspn(text, BLANKS);
		if (*text == '\0')
			break;
		if (*text++ != ',') {
			snprintf(why, size, "expected a comma after '%s', not a space", address);
			return;
		}
		count++;
	}
	if (count >= ENDPOINTS_MAX)
		snprintf(why, size, "more than %u addresses", ENDPOINTS_MAX);
}

void
endpoints_fini(struct endpoints *endpoints)
{
	while (endpoints->texts != NULL) {
		struct endpoint_text *text = endpoints->texts;

		endpoints->texts = text->next;
		free(text);
	}
	endpoints->count = 0;
	pthread_mutex_destroy(&endpoints->lock);
}

/* A member that listens on every address tells one that leads nowhere from here. */
static bool
is_wildcard(const char *address)
{
	return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

static bool
leads_somewhere(struct slice address, char *normal)
{
	return address.bytes != NULL &&
	       parse_one((const char *)address.bytes, address.size, normal) == SYNOD_OK &&
	       !is_wildcard(normal);
}

bool
endpoints_learn(struct endpoints *endpoints, struct slice address)
{
	char normal[ENDPOINT_SIZE_MAX];
	unsigned count;

	if (!leads_somewhere(address, normal))
		return false;
	pthread_mutex_lock(&endpoints->lock);
	count = endpoints->count;
	add(endpoints, normal);
	count = endpoints->count - count;
	pthread_mutex_unlock(&endpoints->lock);
	return count > 0;
}

/* Where ADDRESS is, or can be put; ENDPOINTS_MAX: nowhere. */
static unsigned
find_place(const struct endpoints *endpoints, const char *address)
{
	unsigned place = endpoints->count;

	for (unsigned i = 0; i < endpoints->count; i++)
		if (strcmp(endpoints->addresses[i], address) == 0)
			return i;
	for (unsigned i = endpoints->given_count; i < endpoints->count && place == ENDPOINTS_MAX;
	     i++)
		if (endpoints->are_retired[i])
			place = i;
	return place;
}

static uint64_t
renew_one(struct endpoints *endpoints, const char *address)
{
	unsigned place = find_place(endpoints, address);

	if (place < endpoints->count && strcmp(endpoints->addresses[place], address) == 0) {
		endpoints->are_retired[place] = false;
		return 0;
	}
	if (place == ENDPOINTS_MAX || put(endpoints, place, address) != SYNOD_OK)
		return 0;
	if (place == endpoints->count)
		endpoints->count++;
	return UINT64_C(1) << place;
}

uint64_t
endpoints_renew(struct endpoints *endpoints, const struct slice *addresses, unsigned count)
{
	char normal[ENDPOINT_SIZE_MAX];
	uint64_t changed = 0;

	pthread_mutex_lock(&endpoints->lock);
	for (unsigned i = endpoints->given_count; i < endpoints->count; i++)
		endpoints->are_retired[i] = true;
	for (unsigned i = 0; i < count; i++)
		if (leads_somewhere(addresses[i], normal))
			changed |= renew_one(endpoints, normal);
	pthread_mutex_unlock(&endpoints->lock);
	return changed;
}

bool
endpoints_is_retired(struct endpoints *endpoints, unsigned index)
{
	bool is_retired;

	pthread_mutex_lock(&endpoints->lock);
	is_retired = endpoints->are_retired[index];
	pthread_mutex_unlock(&endpoints->lock);
	return is_retired;
}

bool
endpoints_is_given(const struct endpoints *endpoints, unsigned index)
{
	return index < endpoints->given_count;
}

unsigned
endpoints_count(struct endpoints *endpoints)
{
	unsigned count;

	pthread_mutex_lock(&endpoints->lock);
	count = endpoints->count;
	pthread_mutex_unlock(&endpoints->lock);
	return count;
}

const char *
endpoints_at(struct endpoints *endpoints, unsigned index)
{
	const char *address;

	pthread_mutex_lock(&endpoints->lock);
	address = endpoints->addresses[index];
	pthread_mutex_unlock(&endpoints->lock);
	return address;
}

/* ---- what is the matter with them ---- */

/* Append to TEXT, of which *USED bytes are there, as far as there is room. */
static void
append(char *text, size_t size, size_t *used, const char *what)
{
	int length = snprintf(text + *used, size - *used, "%s", what);

	*used += length > 0 ? (size_t)length : 0;
	if (*used >= size)
		*used = size - 1;
}

/* Every address with the problem of the one at FIRST, unless an earlier one had it. */
static void
describe_from(const struct endpoint_problem *problems, unsigned first, unsigned count, char *text,
              size_t size, size_t *used)
{
	const char *why = problems[first].why;

	for (unsigned i = 0; i < first; i++)
		if (strcmp(problems[i].why, why) == 0)
			return;
	append(text, size, used, *used > 0 ? "; " : "");
	for (unsigned i = first; i < count; i++) {
		if (strcmp(problems[i].why, why) != 0)
			continue;
		append(text, size, used, i > first ? ", " : "");
		append(text, size, used, problems[i].address);
	}
	append(text, size, used, ": ");
	append(text, size, used, why);
}

void
endpoints_describe(const struct endpoint_problem *problems, unsigned count, char *text, size_t size)
{
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < count; i++)
		if (problems[i].why[0] != '\0')
			describe_from(problems, i, count, text, size, &used);
}
