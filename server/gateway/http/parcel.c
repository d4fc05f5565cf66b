/* Hands out large bodies, piece by piece. */
#include "server/gateway/http/parcel.h"

#include <stdlib.h>

#include "server/gateway/http/internal.h"
#include "shared/base/check.h"

/* So much is written before others have their turn. */
#define TURN_SIZE (4 * PARCEL_PIECE_SIZE)

struct parcel *
parcel_new(struct door *door, struct buffer *text)
{
	struct parcel *parcel;

	CHECK(!text->failed);
	if (door->parcels_size + text->size > PARCELS_SIZE_MAX) {
		buffer_fini(text);
		return NULL;
	}
	parcel = check_malloc(sizeof *parcel);
	*parcel = (struct parcel){.door = door, .holders = 1, .text = *text};
	*text = BUFFER_EMPTY;
	door->parcels_size += parcel->text.size;
	return parcel;
}

void
parcel_release(struct parcel *parcel)
{
	if (--parcel->holders > 0)
		return;
	parcel->door->parcels_size -= parcel->text.size;
	buffer_fini(&parcel->text);
	free(parcel);
}

void
parcel_give(struct visitor *visitor, struct parcel *parcel, bool is_last)
{
	parcel->holders++;
	visitor->parcel = parcel;
	visitor->handed = 0;
	visitor->is_last = is_last;
	visitor->state = VISITOR_TAKES;
	visitor->since_ms = gate_now_ms(&visitor->door->gate);
	TAILQ_INSERT_TAIL(&visitor->door->takers, visitor, taking);
	visitor->door->taker_count++;
}

void
parcel_take_back(struct visitor *visitor)
{
	if (visitor->parcel == NULL)
		return;
	TAILQ_REMOVE(&visitor->door->takers, visitor, taking);
	visitor->door->taker_count--;
	parcel_release(visitor->parcel);
	visitor->parcel = NULL;
}

static void
go_on(struct visitor *visitor)
{
	if (visitor->exchange == NULL) {
		visitor_on_answered(visitor, visitor->is_last);
		return;
	}
	visitor->state = VISITOR_LISTENS;
	visitor->exchange->go_on(visitor->exchange, SYNOD_OK, NULL);
}

/* The size of what was written; 0: the visitor has not read enough of what it got before. */
static size_t
hand_on(struct visitor *visitor)
{
	struct slice rest = buffer_slice(&visitor->parcel->text);

	if (visitor->is_gone || visitor->stream->ops->pending(visitor->stream) > PARCEL_PIECE_SIZE)
		return 0;
	rest.bytes += visitor->handed;
	rest.size -= visitor->handed;
	if (rest.size > PARCEL_PIECE_SIZE)
		rest.size = PARCEL_PIECE_SIZE;
	visitor->handed += rest.size;
	visitor->since_ms = gate_now_ms(&visitor->door->gate);
	stream_write(visitor->stream, rest);
	stream_flush(visitor->stream);
	if (!visitor->is_gone && visitor->handed == visitor->parcel->text.size) {
		parcel_take_back(visitor);
		go_on(visitor);
	}
	return rest.size;
}

/* Whoever has had a piece, or could not take one, goes to the end.  Others may leave, and come,
 * meanwhile. */
bool
parcels_turn(struct door *door)
{
	size_t written = 0;

	for (size_t i = door->taker_count; i > 0 && written < TURN_SIZE; i--) {
		struct visitor *visitor = TAILQ_FIRST(&door->takers);

		if (visitor == NULL)
			break;
		TAILQ_REMOVE(&door->takers, visitor, taking);
		TAILQ_INSERT_TAIL(&door->takers, visitor, taking);
		written += hand_on(visitor);
	}
	return written > 0;
}
