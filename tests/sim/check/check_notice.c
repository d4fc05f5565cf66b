/*
 * A member that has lost its leader tells the clients that asked for it, within one tick.
 *
 * The `deaf` check alone would not see a missing notice, since most simulated clients find out in
 * time by themselves.  The linker routes every PONG and the tick through this file.
 */
#include "server/member/request/requests.h"
#include "server/member/state.h"
#include "server/network/greeting.h"
#include "shared/protocol/fields.h"
#include "tests/sim/host.h"
#include "tests/sim/run.h"

#define SUBSCRIBERS_MAX 4096

/* By connection id, which is unique among the seeds of a process. */
static struct subscriber {
	uint64_t connection;
	uint64_t away_ms; /* in the last PONG */
} subscribers[SUBSCRIBERS_MAX];

static struct subscriber *
find(const struct connection *connection)
{
	struct subscriber *subscriber = &subscribers[connection->id % SUBSCRIBERS_MAX];

	return subscriber->connection == connection->id ? subscriber : NULL;
}

static void
note_pong(const struct connection *connection, const struct greeting_news *news)
{
	struct subscriber *subscriber = find(connection);

	if (subscriber != NULL && news != NULL)
		subscriber->away_ms = news->away_ms;
}

static bool
has_notify(const struct frame *ping)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, ping->body);
	fields = fields_enter(&cursor, 1);
	field_u64(&fields);
	return fields_next(&fields) && !cursor_nil(&cursor) && cursor_bool(&cursor);
}

static void
check_subscribers(struct host *host)
{
	for (const struct client *client = clients_first(host->member->clients); client != NULL;
	     client = client->next) {
		const struct subscriber *subscriber = find(client->connection);

		if (subscriber != NULL && subscriber->away_ms < AWAY_NOTICE_MS &&
		    !client->is_gone && !client->connection->is_closing)
			world_fail(host->world, "notice",
			           "%s has no leader and does not tell a client", host->name);
	}
}

__typeof__(greeting_answer_ping) __real_greeting_answer_ping, __wrap_greeting_answer_ping;
__typeof__(greeting_tell_news) __real_greeting_tell_news, __wrap_greeting_tell_news;
__typeof__(clients_tick) __real_clients_tick, __wrap_clients_tick;

int
__wrap_greeting_answer_ping(struct connection *connection, const struct frame *frame,
                            const struct greeting_news *news)
{
	if (news != NULL && has_notify(frame))
		subscribers[connection->id % SUBSCRIBERS_MAX].connection = connection->id;
	note_pong(connection, news);
	return __real_greeting_answer_ping(connection, frame, news);
}

void
__wrap_greeting_tell_news(struct connection *connection, const struct greeting_news *news)
{
	note_pong(connection, news);
	__real_greeting_tell_news(connection, news);
}

void
__wrap_clients_tick(struct clients *clients, uint64_t now_ms)
{
	struct world *world = run_world();
	struct host *host = world != NULL ? world->running : NULL;

	__real_clients_tick(clients, now_ms);
	if (host != NULL && host->member != NULL &&
	    requests_handler.away_ms(host->member) >= AWAY_NOTICE_MS)
		check_subscribers(host);
}
