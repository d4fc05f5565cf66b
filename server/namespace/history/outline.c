/* Packs the outline of a history chunk, and expands it again. */
#include "server/namespace/history/outline.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "shared/base/check.h"

#define HEAD_FIELDS  7
#define VALUE_FIELDS 4

void
outline_encode(struct buffer *out, const struct outline_head *head, struct slice changes,
               const struct value_sources *sources)
{
	size_t at = 0;

	pack_array(out, (uint32_t)(HEAD_FIELDS + VALUE_FIELDS * sources->count + 1));
	pack_u64(out, head->chunk.id);
	pack_u64(out, head->chunk.last_revision);
	pack_u64(out, head->chunk.count);
	pack_u64(out, head->chunk.uptime_ms);
	pack_u64(out, head->chunk.size);
	pack_u64(out, head->checksum);
	pack_u64(out, head->first_slot);
	for (size_t i = 0; i < sources->count; i++) {
		const struct value_source *source = &sources->sources[i];

		CHECK(source->at >= at);
		pack_binary(out, (struct slice){changes.bytes + at, source->at - at});
		pack_u64(out, source->slot - head->first_slot);
		pack_u64(out, source->offset);
		pack_u64(out, source->size);
		at = source->at + source->size;
	}
	CHECK(at <= changes.size);
	pack_binary(out, (struct slice){changes.bytes + at, changes.size - at});
	CHECK(!out->failed);
}

void
outline_decode(struct cursor *cursor, struct outline *outline)
{
	struct outline_head *head = &outline->head;
	uint32_t count = cursor_array(cursor);

	*outline = (struct outline){0};
	if (count <= HEAD_FIELDS || (count - HEAD_FIELDS) % VALUE_FIELDS != 1) {
		cursor_fail(cursor);
		return;
	}
	head->chunk.id = cursor_u64(cursor);
	head->chunk.last_revision = cursor_u64(cursor);
	head->chunk.count = cursor_u64(cursor);
	head->chunk.uptime_ms = cursor_u64(cursor);
	head->chunk.size = (size_t)cursor_u64(cursor);
	head->checksum = cursor_u64(cursor);
	head->first_slot = cursor_u64(cursor);
	if (head->chunk.size == 0 || head->chunk.size > UINT32_MAX || head->first_slot == 0)
		cursor_fail(cursor);
	outline->value_count = (count - HEAD_FIELDS) / VALUE_FIELDS;
	outline->pieces = *cursor;
	cursor_skip(cursor, count - HEAD_FIELDS);
	cursor_leave(cursor);
}

struct expansion {
	uint8_t *bytes;
	size_t size, capacity;
};

static bool
add(struct expansion *expansion, struct slice bytes)
{
	if (bytes.size > expansion->capacity - expansion->size)
		return false;
	if (bytes.size > 0)
		memcpy(expansion->bytes + expansion->size, bytes.bytes, bytes.size);
	expansion->size += bytes.size;
	return true;
}

static bool
add_value(struct expansion *expansion, struct cursor *pieces, struct slice command)
{
	uint64_t offset = cursor_u64(pieces);
	uint64_t size = cursor_u64(pieces);

	if (offset >= command.size || size > command.size - offset)
		return false;
	return add(expansion, (struct slice){command.bytes + offset, (size_t)size});
}

uint8_t *
outline_expand(const struct outline *outline, command_reader *read, void *context)
{
	const struct outline_head *head = &outline->head;
	struct expansion chunk = {check_malloc(head->chunk.size), 0, head->chunk.size};
	struct cursor pieces = outline->pieces;
	bool is_intact = add(&chunk, cursor_binary(&pieces));

	for (uint32_t i = 0; i < outline->value_count && is_intact; i++) {
		struct slice command = read(context, head->first_slot + cursor_u64(&pieces));

		is_intact =
			add_value(&chunk, &pieces, command) && add(&chunk, cursor_binary(&pieces));
	}
	if (is_intact && chunk.size == chunk.capacity &&
	    XXH3_64bits(chunk.bytes, chunk.size) == head->checksum)
		return chunk.bytes;
	free(chunk.bytes);
	return NULL;
}
