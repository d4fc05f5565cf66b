/* Encodes and validates check nodes and their changes. */
#include "shared/protocol/check_nodes.h"

#include <string.h>

#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"

/* The error texts are stored in responses that feed the state hash: see protocol_operation.c. */

void
check_node_encode(struct buffer *out, const struct check_node *node)
{
	buffer_append(out, node->host.bytes, node->host.size);
	if (node->member.size > 0) {
		buffer_append(out, " ", 1);
		buffer_append(out, node->member.bytes, node->member.size);
	}
	buffer_append(out, "\n", 1);
	buffer_append(out, node->content.bytes, node->content.size);
}

bool
check_node_decode(struct slice data, struct check_node *node)
{
	const uint8_t *end = data.size > 0 ? memchr(data.bytes, '\n', data.size) : NULL;
	const uint8_t *space;
	size_t line;

	if (end == NULL)
		return false;
	line = (size_t)(end - data.bytes);
	space = memchr(data.bytes, ' ', line);
	node->host =
		(struct slice){data.bytes, space != NULL ? (size_t)(space - data.bytes) : line};
	node->member = space != NULL ? (struct slice){space + 1, line - node->host.size - 1}
	                             : (struct slice){end, 0};
	node->content = (struct slice){end + 1, data.size - line - 1};
	return true;
}

void
check_changes_encode(struct buffer *out, const struct check_node_change *changes, uint32_t count)
{
	pack_array(out, count);
	for (uint32_t i = 0; i < count; i++) {
		pack_array(out, 4);
		pack_u64(out, changes[i].action);
		pack_string(out, changes[i].name);
		pack_binary(out, changes[i].content);
		pack_u64(out, changes[i].lease);
	}
}

static int
refuse(const char **why, int error, const char *text)
{
	*why = text;
	return error;
}

static void
read_change(struct cursor *cursor, struct check_node_change *change)
{
	struct fields fields = fields_enter(cursor, 2);

	change->action = (uint8_t)field_number(&fields, UINT8_MAX);
	change->name = field_string(&fields);
	change->content = field_binary(&fields);
	change->lease = field_u64(&fields);
	fields_leave(&fields);
}

/* Validate CHANGES[INDEX], also against the changes before it. */
static int
validate_change(const struct check_node_change *changes, uint32_t index, const char **why)
{
	const struct check_node_change *change = &changes[index];

	if (change->action > CHECK_NODE_KEEP)
		return refuse(why, SYNOD_UNSUPPORTED, "unknown action on a check");
	if (change->action != CHECK_NODE_SET && (change->content.size > 0 || change->lease != 0))
		return refuse(
			why, SYNOD_BAD_ARGUMENT,
			"a check that is kept or removed cannot have a definition or a lease");
	if (change->content.size > CHECK_CONTENT_SIZE_MAX)
		return refuse(why, SYNOD_TOO_LARGE,
		              "the definition of a check is larger than 64 KiB");
	for (uint32_t i = 0; i < index; i++)
		if (slice_equal(changes[i].name, change->name))
			return refuse(why, SYNOD_BAD_ARGUMENT, "two checks have the same name");
	return path_check_short_component(change->name, why);
}

int
check_changes_decode(struct slice packed, struct check_node_change *changes, uint32_t *count,
                     const char **why)
{
	struct cursor cursor;
	uint32_t total;
	int error = SYNOD_OK;

	*count = 0;
	if (packed.bytes == NULL)
		return SYNOD_OK;
	cursor_init(&cursor, packed);
	total = cursor_array(&cursor);
	if (total > CHECK_CHANGES_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "more than 128 changes of checks");
	for (uint32_t i = 0; i < total && !cursor.failed; i++)
		read_change(&cursor, &changes[i]);
	cursor_leave(&cursor);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return refuse(why, SYNOD_BAD_MESSAGE, "malformed list of checks");
	for (uint32_t i = 0; i < total && error == SYNOD_OK; i++)
		error = validate_change(changes, i, why);
	if (error == SYNOD_OK)
		*count = total;
	return error;
}

bool
check_is_record_path(struct slice path)
{
	return path_is_within(path, slice_of(SERVICES_PATH)) && path_depth(path) == 3;
}

bool
check_is_checkers_path(struct slice path)
{
	return path_is_reserved(path) && path_is_within(path, slice_of(CHECKERS_PATH));
}
