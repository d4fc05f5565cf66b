/* Formats, parses and matches the records of revoked certificates. */
#include "shared/protocol/revocation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEX_SIZE    ((size_t)2 * REVOCATION_SIZE)
#define TIME_MAX_MS UINT64_C(999999999999999)
#define PREFIX_SIZE (sizeof "client:" - 1)

static void
format_hex(const uint8_t fingerprint[REVOCATION_SIZE], char *text)
{
	for (size_t i = 0; i < REVOCATION_SIZE; i++)
		snprintf(text + 2 * i, 3, "%02x", fingerprint[i]);
}

static int
digit(uint8_t letter)
{
	if (letter >= '0' && letter <= '9')
		return letter - '0';
	return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

static bool
parse_hex(const uint8_t *text, uint8_t fingerprint[REVOCATION_SIZE])
{
	for (size_t i = 0; i < REVOCATION_SIZE; i++) {
		int high = digit(text[2 * i]), low = digit(text[2 * i + 1]);

		if (high < 0 || low < 0)
			return false;
		fingerprint[i] = (uint8_t)(high << 4 | low);
	}
	return true;
}

void
certificate_id_format(const struct certificate_id *id, char text[CERTIFICATE_ID_SIZE])
{
	unsigned long long issued_ms = id->issued_ms < TIME_MAX_MS ? id->issued_ms : TIME_MAX_MS;

	format_hex(id->fingerprint, text);
	snprintf(text + HEX_SIZE, CERTIFICATE_ID_SIZE - HEX_SIZE, "@%llu", issued_ms);
}

bool
certificate_id_parse(struct slice text, struct certificate_id *id)
{
	if (text.size < HEX_SIZE + 2 || text.size >= CERTIFICATE_ID_SIZE ||
	    text.bytes[HEX_SIZE] != '@' || !parse_hex(text.bytes, id->fingerprint))
		return false;
	id->issued_ms = 0;
	for (size_t i = HEX_SIZE + 1; i < text.size; i++) {
		if (text.bytes[i] < '0' || text.bytes[i] > '9')
			return false;
		id->issued_ms = id->issued_ms * 10 + (uint64_t)(text.bytes[i] - '0');
	}
	return true;
}

void
revocation_path(const uint8_t fingerprint[REVOCATION_SIZE], char path[REVOCATION_PATH_SIZE])
{
	format_hex(fingerprint, stpcpy(path, REVOCATIONS_PATH "/"));
}

void
revocation_name_path(struct slice name, bool is_member, char path[REVOCATION_PATH_SIZE])
{
	snprintf(path, REVOCATION_PATH_SIZE, REVOCATIONS_PATH "/%s:%.*s",
	         is_member ? "member" : "client", (int)name.size, (const char *)name.bytes);
}

bool
revocation_parse(struct slice child, struct slice data, struct revocation *revocation)
{
	*revocation = (struct revocation){0};
	if (child.size == HEX_SIZE && parse_hex(child.bytes, revocation->id.fingerprint))
		return true;
	if (child.size <= PREFIX_SIZE || child.size - PREFIX_SIZE >= REVOCATION_NAME_SIZE)
		return false;
	revocation->is_member = memcmp(child.bytes, "member:", PREFIX_SIZE) == 0;
	memcpy(revocation->name, child.bytes + PREFIX_SIZE, child.size - PREFIX_SIZE);
	return (revocation->is_member || memcmp(child.bytes, "client:", PREFIX_SIZE) == 0) &&
	       certificate_id_parse(data, &revocation->id);
}

/* Fingerprints come first, in their order; then names, in theirs. */
static int
compare(const void *left, const void *right)
{
	const struct revocation *a = left, *b = right;
	int order = strcmp(a->name, b->name);

	if (order != 0)
		return order;
	if (a->name[0] != '\0')
		return (int)a->is_member - (int)b->is_member;
	return memcmp(a->id.fingerprint, b->id.fingerprint, REVOCATION_SIZE);
}

static const struct revocation *
find(const struct revocation *revocations, size_t count, const struct revocation *key)
{
	return count > 0 ? bsearch(key, revocations, count, sizeof *key, compare) : NULL;
}

size_t
revocations_prepare(struct revocation *revocations, size_t count)
{
	size_t kept = 0;

	if (count > 0)
		qsort(revocations, count, sizeof *revocations, compare);
	for (size_t i = 0; i < count; i++) {
		const struct revocation key = {.id = revocations[i].id};

		if (revocations[i].name[0] == '\0' || find(revocations, kept, &key) != NULL)
			revocations[kept++] = revocations[i];
	}
	return kept;
}

bool
revocations_cover(const struct revocation *revocations, size_t count,
                  const struct certificate_id *id, const char *name, bool is_member)
{
	struct revocation key = {.id = *id, .is_member = is_member};
	const struct revocation *found;

	if (find(revocations, count, &key) != NULL)
		return true;
	snprintf(key.name, sizeof key.name, "%s", name);
	found = find(revocations, count, &key);
	return found != NULL && id->issued_ms <= found->id.issued_ms;
}
