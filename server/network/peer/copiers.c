/* Copiers: connections over which other members fetch this one's database. */
#include "server/network/peer/copiers.h"

#include <stdlib.h>

#include "server/network/greeting.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct copier {
	struct copiers *copiers;
	struct connection *connection;
	uint64_t member;
	struct copier *next;
};

struct copiers {
	copier_request *on_request;
	void *owner;
	struct copier *first;
};

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct copier *copier = connection->context;
	struct request request;

	switch (frame->type) {
	case FRAME_PING: return greeting_answer_ping(connection, frame, NULL);
	case FRAME_REFUSED: connection_close(connection); return SYNOD_OK;
	case FRAME_REQUEST:
		if (request_decode(frame->body, &request) != SYNOD_OK)
			return SYNOD_BAD_MESSAGE;
		return copier->copiers->on_request(copier->copiers->owner, connection, &request);
	default: return SYNOD_BAD_MESSAGE;
	}
}

static void
on_closed(struct connection *connection, int error)
{
	struct copier *copier = connection->context;
	struct copier **link = &copier->copiers->first;

	(void)error;
	while (*link != copier)
		link = &(*link)->next;
	*link = copier->next;
	connection_release(connection);
	free(copier);
}

struct copiers *
copiers_new(copier_request *on_request, void *owner)
{
	struct copiers *copiers = check_calloc(1, sizeof *copiers);

	copiers->on_request = on_request;
	copiers->owner = owner;
	return copiers;
}

void
copiers_free(struct copiers *copiers)
{
	free(copiers);
}

void
copiers_add(struct copiers *copiers, struct connection *connection, uint64_t member)
{
	static const struct connection_handler handler = {on_frame, on_closed};
	struct copier *copier = check_calloc(1, sizeof *copier);

	for (struct copier *old = copiers->first; old; old = old->next)
		if (old->member == member && !old->connection->is_closing)
			connection_close(old->connection);
	copier->copiers = copiers;
	copier->connection = connection;
	copier->member = member;
	copier->next = copiers->first;
	copiers->first = copier;
	connection->context = copier;
	connection->handler = &handler;
}

void
copiers_tick(struct copiers *copiers, uint64_t now_ms)
{
	for (struct copier *copier = copiers->first; copier; copier = copier->next)
		if (now_ms >= copier->connection->heard_ms + COPIER_IDLE_MS &&
		    !copier->connection->is_closing)
			connection_close(copier->connection);
}

void
copiers_close(struct copiers *copiers)
{
	for (struct copier *copier = copiers->first; copier; copier = copier->next)
		if (!copier->connection->is_closing)
			connection_close(copier->connection);
}

bool
copiers_is_closed(const struct copiers *copiers)
{
	return !copiers->first;
}
