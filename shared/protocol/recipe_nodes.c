/* The names of a queue's nodes, and the text of a counter. */
#include "shared/protocol/recipe_nodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shared/protocol/path.h"

const char *
item_prefix(enum item_node node)
{
	static const char *const prefixes[ITEM_NODES] = {
		[ITEM_CLAIM] = "item+claim-",
		[ITEM_COUNT] = "item+count-",
		[ITEM_DATA] = "item+data-",
		[ITEM_NEW] = "item-",
	};

	return prefixes[node];
}

bool
item_parse_name(struct slice name, enum item_node *node, struct slice *number)
{
	for (*node = ITEM_CLAIM; *node < ITEM_NODES; ++*node) {
		struct slice prefix = slice_of(item_prefix(*node));

		if (name.size >= prefix.size &&
		    memcmp(name.bytes, prefix.bytes, prefix.size) == 0) {
			*number = (struct slice){name.bytes + prefix.size, name.size - prefix.size};
			return true;
		}
	}
	return false;
}

struct slice
item_path(struct buffer *path, struct slice queue, enum item_node node, struct slice number)
{
	buffer_clear(path);
	path_join(path, queue, slice_of(item_prefix(node)));
	buffer_append(path, number.bytes, number.size);
	buffer_append(path, "", 1);
	if (!path->failed)
		path->size--;
	return buffer_slice(path);
}

static bool
is_white_space(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

struct slice
counter_trim(struct slice data)
{
	while (data.size > 0 && is_white_space(data.bytes[data.size - 1]))
		data.size--;
	while (data.size > 0 && is_white_space(data.bytes[0]))
		data = (struct slice){data.bytes + 1, data.size - 1};
	return data;
}

bool
counter_parse(struct slice data, int64_t *value)
{
	bool is_negative = data.size > 0 && data.bytes[0] == '-';
	size_t at = is_negative ? 1 : 0;

	*value = 0;
	if (at == data.size)
		return data.bytes == NULL;
	for (; at < data.size; at++) {
		int digit = data.bytes[at] - '0';

		if (digit < 0 || digit > 9 || __builtin_mul_overflow(*value, 10, value) ||
		    __builtin_add_overflow(*value, is_negative ? -digit : digit, value))
			return false;
	}
	return true;
}

struct slice
counter_format(int64_t value, char text[COUNTER_TEXT_SIZE])
{
	snprintf(text, COUNTER_TEXT_SIZE, "%" PRId64, value);
	return slice_of(text);
}
