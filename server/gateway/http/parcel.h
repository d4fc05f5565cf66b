/*
 * Parcels: the large bodies of answers.
 *
 * They leave in pieces, the next one when the visitor has read most of what it got before, and
 * those who get one take turns.  So nobody else waits while one is copied and encrypted, and all
 * who asked the same share one.
 */
#ifndef SERVER_GATEWAY_HTTP_PARCEL_H
#define SERVER_GATEWAY_HTTP_PARCEL_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* Larger bodies are parcels. */
#define PARCEL_PIECE_SIZE (256u << 10)
/* Of all that were not read yet, beyond which there are no further ones. */
#define PARCELS_SIZE_MAX (256u << 20)

struct door;
struct visitor;

struct parcel {
	struct door *door;
	unsigned holders;
	struct buffer text;
};

/* Takes TEXT over.  The caller holds it.  NULL: there are too many, and TEXT is freed. */
struct parcel *parcel_new(struct door *door, struct buffer *text);
void parcel_release(struct parcel *parcel);

/* VISITOR, who has got the head of an answer, gets the rest; or the beginning of one without an
 * end: then it still has its exchange, which goes on. */
void parcel_give(struct visitor *visitor, struct parcel *parcel, bool is_last);
/* VISITOR has gone, or got everything. */
void parcel_take_back(struct visitor *visitor);

/* Write the next pieces.  True: there may be more to write at once. */
bool parcels_turn(struct door *door);

#endif
