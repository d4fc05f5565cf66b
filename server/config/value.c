/* The grammar of names, addresses and lists of peers. */
#include "server/config/value.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/net/naming.h"
#include "shared/protocol/access.h"

const char *
value_path(const char *text)
{
	return text[0] ? NULL : "must not be empty";
}

const char *
value_door(const char *text)
{
	return strcmp(text, "off") == 0 ? NULL : naming_check_address(text);
}

const char *
value_user(const char *text)
{
	const char *wrong = NULL;

	return access_name_is_good(slice_of(text), &wrong) ? NULL : wrong;
}

bool
value_is_digest(const char *text)
{
	static const char base64[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	const size_t letters = 27; /* 20 bytes, without the padding */
	const char *colon = strchr(text, ':');

	return colon != NULL && colon != text && strspn(colon + 1, base64) == letters &&
	       strcmp(colon + 1 + letters, "=") == 0;
}

/* ---- peers ---- */

static int
compare_names(const void *a, const void *b)
{
	const struct member_identity *first = a;
	const struct member_identity *second = b;

	return strcmp(first->name, second->name);
}

/* One "NAME=HOST:PORT" of SIZE bytes; blanks around it are what people type after a comma. */
static int
parse_peer(const char *text, size_t size, struct member_identity *member, char *why)
{
	char part[MEMBER_NAME_MAX + 1 + MEMBER_ADDRESS_MAX + 1];
	const char *wrong;

	while (size > 0 && strchr(" \t\r\n", text[0]))
		text++, size--;
	while (size > 0 && strchr(" \t\r\n", text[size - 1]))
		size--;
	if (size == 0) {
		snprintf(why, VALUE_WHY_SIZE,
		         "a member is missing before or after a comma: must be "
		         "NAME=HOST:PORT,NAME=HOST:PORT,...");
		return SYNOD_BAD_CONFIG;
	}
	if (size >= sizeof part) {
		snprintf(why, VALUE_WHY_SIZE, "\"%.*s\": must be NAME=HOST:PORT,NAME=HOST:PORT,...",
		         size > 100 ? 100 : (int)size, text);
		return SYNOD_BAD_CONFIG;
	}
	memcpy(part, text, size);
	part[size] = 0;

	char *equals = strchr(part, '=');

	if (!equals) {
		snprintf(why, VALUE_WHY_SIZE,
		         "\"%.100s\": must be NAME=HOST:PORT (in a file, put the whole list in "
		         "double quotes)",
		         part);
		return SYNOD_BAD_CONFIG;
	}
	*equals = 0;
	wrong = naming_check_name(part);
	if (!wrong)
		wrong = naming_check_address(equals + 1);
	if (!wrong && naming_port_is_free(equals + 1))
		wrong = "the other members need a port from 1 to 65535";
	if (!wrong && naming_host_is_any(equals + 1))
		wrong = "must be an address that the other members can reach; set listen to bind "
			"to all interfaces";
	if (wrong) {
		snprintf(why, VALUE_WHY_SIZE, "\"%.100s=%.100s\": %s", part, equals + 1, wrong);
		return SYNOD_BAD_CONFIG;
	}
	*member = (struct member_identity){0};
	memcpy(member->name, part, strlen(part) + 1);
	memcpy(member->address, equals + 1, strlen(equals + 1) + 1);
	return SYNOD_OK;
}

static int
check_differences(const struct member_identity *members, unsigned count, char *why)
{
	for (unsigned i = 0; i < count; i++) {
		for (unsigned j = 0; j < i; j++) {
			if (strcmp(members[i].name, members[j].name) == 0) {
				snprintf(why, VALUE_WHY_SIZE,
				         "\"%s\" is listed twice: member names must be unique",
				         members[i].name);
				return SYNOD_BAD_CONFIG;
			}
			if (strcmp(members[i].address, members[j].address) == 0) {
				snprintf(why, VALUE_WHY_SIZE,
				         "%s and %s have the same address %.100s", members[j].name,
				         members[i].name, members[i].address);
				return SYNOD_BAD_CONFIG;
			}
		}
	}
	return SYNOD_OK;
}

int
value_peers(const char *text, struct member_identity *members, unsigned *count, char *why)
{
	struct member_identity found[PAXOS_VOTERS_MAX];
	unsigned found_count = 0;
	int error;

	for (const char *part = text;; part++) {
		size_t size = strcspn(part, ",");

		if (found_count == PAXOS_VOTERS_MAX) {
			snprintf(why, VALUE_WHY_SIZE,
			         "more than %d members: an ensemble has at most %d voters",
			         PAXOS_VOTERS_MAX, PAXOS_VOTERS_MAX);
			return SYNOD_BAD_CONFIG;
		}
		error = parse_peer(part, size, &found[found_count], why);
		if (error != SYNOD_OK)
			return error;
		found_count++;
		part += size;
		if (!*part)
			break;
	}
	error = check_differences(found, found_count, why);
	if (error != SYNOD_OK)
		return error;
	qsort(found, found_count, sizeof found[0], compare_names);
	for (unsigned i = 0; i < found_count; i++)
		found[i].id = i + 1;
	memcpy(members, found, found_count * sizeof found[0]);
	*count = found_count;
	return SYNOD_OK;
}

/* ---- suggestions ---- */

static unsigned
least(unsigned a, unsigned b, unsigned c)
{
	unsigned less = a < b ? a : b;

	return less < c ? less : c;
}

/* Levenshtein's distance, with one row of his table. */
unsigned
value_distance(const char *a, const char *b)
{
	unsigned row[40];
	size_t a_size = strlen(a);
	size_t b_size = strlen(b);

	if (a_size >= 40 || b_size >= 40)
		return 99;
	for (unsigned j = 0; j <= b_size; j++)
		row[j] = j;
	for (unsigned i = 1; i <= a_size; i++) {
		unsigned diagonal = row[0];

		row[0] = i;
		for (unsigned j = 1; j <= b_size; j++) {
			unsigned above = row[j];

			row[j] =
				least(above + 1, row[j - 1] + 1, diagonal + (a[i - 1] != b[j - 1]));
			diagonal = above;
		}
	}
	return row[b_size];
}
