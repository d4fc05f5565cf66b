/* Asks the kernel which holders still need their slots. */
#include "server/gateway/http/link_slots.h"

#include "shared/base/check.h"
#include "shared/net/budget.h"

#define CONGESTED_MS 200 /* after a packet has waited for the interface */

bool
link_slots_have_room(struct link_slots *slots, uint64_t now_ms)
{
	if (slots->count < LINK_SLOT_COUNT)
		return true;
	slots->count = 0;
	for (unsigned i = 0; i < LINK_SLOT_COUNT; i++) {
		struct stream *socket = slots->holders[i]->account->socket;
		enum stream_delay delay = STREAM_DELAY_NONE;

		socket->ops->unacknowledged(socket, &delay);
		if (delay == STREAM_DELAY_INTERFACE)
			slots->congested_ms = now_ms + CONGESTED_MS;
		if (delay == STREAM_DELAY_INTERFACE || delay == STREAM_DELAY_LEAVING ||
		    delay == STREAM_DELAY_NETWORK)
			slots->holders[slots->count++] = slots->holders[i];
	}
	if (now_ms >= slots->congested_ms)
		slots->count = 0;
	return slots->count < LINK_SLOT_COUNT;
}

void
link_slots_take(struct link_slots *slots, struct stream *stream)
{
	CHECK(slots->count < LINK_SLOT_COUNT);

	link_slots_release(slots, stream);
	if (stream->account != NULL)
		slots->holders[slots->count++] = stream;
}

void
link_slots_release(struct link_slots *slots, const struct stream *stream)
{
	for (unsigned i = 0; i < slots->count; i++)
		if (slots->holders[i] == stream)
			slots->holders[i] = slots->holders[--slots->count];
}
