/* The lists of the sessions that have shared an instance's port. */
#include "client/record/port_sharers.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/json_span.h"

#define DIGITS 16
#define STRIDE (DIGITS + 1)

struct slice
port_sharers_of(struct slice record, size_t index)
{
	struct json_items checks = json_items_of(json_span_member(record, "checks"), '[');

	for (size_t i = 0; i <= index; i++)
		if (!json_items_next(&checks))
			return (struct slice){NULL, 0};
	return port_sharers_parse(json_span_member(checks.value, PORT_SHARERS));
}

/* Clients can write the field too, and an escape must not be split when lists are merged. */
struct slice
port_sharers_parse(struct slice value)
{
	if (value.size < 2 || value.bytes[0] != '"')
		return (struct slice){NULL, 0};
	value = (struct slice){value.bytes + 1, value.size - 2};
	for (size_t i = 0; i < value.size; i++)
		if (strchr("0123456789abcdef " PORT_SHARERS_ALL, value.bytes[i]) == NULL)
			return (struct slice){NULL, 0};
	return value;
}

bool
port_sharers_is_full(struct slice list)
{
	return slice_equal(list, slice_of(PORT_SHARERS_ALL));
}

static bool
has_item(struct slice list, const void *item)
{
	for (size_t at = 0; at + DIGITS <= list.size; at += STRIDE)
		if (memcmp(list.bytes + at, item, DIGITS) == 0)
			return true;
	return port_sharers_is_full(list);
}

bool
port_sharers_has(struct slice list, uint64_t hash)
{
	char item[STRIDE];

	snprintf(item, sizeof item, "%016" PRIx64, hash);
	return has_item(list, item);
}

bool
port_sharers_include(struct slice list, struct slice others)
{
	for (size_t at = 0; at + DIGITS <= others.size; at += STRIDE)
		if (!has_item(list, others.bytes + at))
			return false;
	return !port_sharers_is_full(others) || port_sharers_is_full(list);
}

static void
make_full(struct buffer *list)
{
	list->size = 0;
	buffer_append(list, PORT_SHARERS_ALL, strlen(PORT_SHARERS_ALL));
}

static void
add_item(struct buffer *list, const void *item)
{
	if (has_item(buffer_slice(list), item))
		return;
	if ((list->size + 1) / STRIDE == PORT_SHARERS_MAX) {
		make_full(list);
		return;
	}
	buffer_append(list, " ", list->size > 0);
	buffer_append(list, item, DIGITS);
}

void
port_sharers_add(struct buffer *list, uint64_t hash)
{
	char item[STRIDE];

	snprintf(item, sizeof item, "%016" PRIx64, hash);
	add_item(list, item);
}

void
port_sharers_merge(struct buffer *list, struct slice others)
{
	if (port_sharers_is_full(others))
		make_full(list);
	for (size_t at = 0; at + DIGITS <= others.size; at += STRIDE)
		add_item(list, others.bytes + at);
}
