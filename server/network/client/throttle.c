/* Delays requests until the rate limits allow them. */
#include "server/network/client/throttle.h"

#include "shared/base/check.h"
#include "shared/protocol/pack.h"

void
throttle_init(struct throttle *throttle)
{
	TAILQ_INIT(&throttle->waiting);
}

bool
throttle_must_delay(const struct throttled *connection, uint64_t now_ms)
{
	return connection->requests.size > 0 || !payers_may_ask(connection->payers, now_ms);
}

bool
throttle_delay(struct throttle *throttle, struct throttled *connection, struct slice request)
{
	if (connection->requests.size - connection->released + request.size > THROTTLE_BYTES_MAX)
		return false;
	if (connection->requests.size == 0)
		TAILQ_INSERT_TAIL(&throttle->waiting, connection, link);
	pack_binary(&connection->requests, request);
	CHECK(!connection->requests.failed);
	return true;
}

/* Release the oldest request of CONNECTION, and return true if it has more. */
static bool
release_one(struct throttled *connection, void (*take)(void *owner, struct slice request))
{
	struct buffer *requests = &connection->requests;
	struct cursor cursor;

	cursor_init(&cursor, (struct slice){requests->bytes + connection->released,
	                                    requests->size - connection->released});
	take(connection->owner, cursor_binary(&cursor));
	connection->released = (size_t)(cursor.at - requests->bytes);
	if (connection->released < requests->size / 2)
		return true;
	buffer_consume(requests, connection->released);
	connection->released = 0;
	if (requests->size == 0)
		buffer_fini(requests);
	return requests->size > 0;
}

/* A connection that is served goes to the end of the turns.  One that must wait keeps its place
 * before those that were served, and is not looked at again in this call. */
void
throttle_release(struct throttle *throttle, uint64_t now_ms,
                 void (*take)(void *owner, struct slice request))
{
	struct throttled_list blocked = TAILQ_HEAD_INITIALIZER(blocked);
	struct throttled *connection;

	while ((connection = TAILQ_FIRST(&throttle->waiting)) != NULL) {
		TAILQ_REMOVE(&throttle->waiting, connection, link);
		if (!payers_may_ask(connection->payers, now_ms))
			TAILQ_INSERT_TAIL(&blocked, connection, link);
		else if (release_one(connection, take))
			TAILQ_INSERT_TAIL(&throttle->waiting, connection, link);
	}
	TAILQ_CONCAT(&throttle->waiting, &blocked, link);
}

void
throttle_forget(struct throttle *throttle, struct throttled *connection)
{
	if (connection->requests.size > 0)
		TAILQ_REMOVE(&throttle->waiting, connection, link);
	buffer_fini(&connection->requests);
	connection->released = 0;
}
