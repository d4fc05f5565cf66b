/*
 * The outline of a history chunk: its bytes, with each value replaced by the place that it has in a
 * command of the journal.  An outline is one packed array:
 *
 *   [id, last_revision, count, uptime_ms, size, checksum, first_slot,
 *    literal, slot - first_slot, offset, size,   (once for each value)
 *    literal]
 *
 * The literals are the bytes between the values.  The checksum is XXH3-64 of the whole chunk.
 */
#ifndef SERVER_NAMESPACE_HISTORY_OUTLINE_H
#define SERVER_NAMESPACE_HISTORY_OUTLINE_H

#include "server/namespace/history/change.h"
#include "server/namespace/history/holding.h"

struct value_source {
	size_t at, size; /* in the chunk */
	uint64_t slot;
	size_t offset; /* in the command */
};

/* In the order of the chunk. */
struct value_sources {
	struct value_source *sources;
	size_t count, capacity;
};

struct outline_head {
	struct change_chunk chunk;
	uint64_t checksum;
	uint64_t first_slot; /* of the first value */
};

struct outline {
	struct outline_head head;
	uint32_t value_count;
	struct cursor pieces; /* at the first literal */
};

void outline_encode(struct buffer *out, const struct outline_head *head, struct slice changes,
                    const struct value_sources *sources);

/* Read the next outline.  A malformed one fails CURSOR. */
void outline_decode(struct cursor *cursor, struct outline *outline);

/* Return the chunk, for free(), or NULL if a command is lost or the checksum does not match. */
uint8_t *outline_expand(const struct outline *outline, command_reader *read, void *context);

#endif
