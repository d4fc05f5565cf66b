/*
 * Limits how many large bodies are in transit while the member's own link is full.
 *
 * With a hundred of them, the interface's queue drops most new packets.  After 15 such drops in a
 * row, Linux ends a connection without telling its client.
 *
 * A connection takes a slot with each chunk.  It keeps the slot until the chunk has arrived, unless
 * its client does not read or the interface keeps up.
 */
#ifndef SERVER_GATEWAY_HTTP_LINK_SLOTS_H
#define SERVER_GATEWAY_HTTP_LINK_SLOTS_H

#include "shared/net/transport.h"

#define LINK_SLOT_COUNT     8
#define LINK_SLOT_BYTES_MIN (512U << 10) /* a smaller body needs no slot */
#define LINK_SLOT_POLL_MS   5

/* All zero is empty. */
struct link_slots {
	struct stream *holders[LINK_SLOT_COUNT];
	unsigned count;
	uint64_t congested_ms; /* until then the link counts as full */
};

/* Return true if another chunk may be written. */
bool link_slots_have_room(struct link_slots *slots, uint64_t now_ms);

/* There must be room.  Release STREAM before it is freed. */
void link_slots_take(struct link_slots *slots, struct stream *stream);
void link_slots_release(struct link_slots *slots, const struct stream *stream);

#endif
