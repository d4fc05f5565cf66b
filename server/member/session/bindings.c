/* One record for each connection that has or awaits a session, indexed both ways. */
#include "server/member/session/bindings.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct binding {
	struct hash_entry by_connection, by_session;
	struct client *client;
	uint64_t session;
	uint64_t seq;                   /* when the connection was bound; UINT64_MAX: not yet */
	struct session_position latest; /* after the last SESSION_RESUME that this member applied */
};

static struct binding *
find(const struct bindings *bindings, const struct client *client)
{
	return HASH_ITEM(
		hash_map_find(&bindings->by_connection, hash_integer(client->connection->id)),
		struct binding, by_connection);
}

void
bindings_forget(struct bindings *bindings, const struct client *client)
{
	struct binding *binding = find(bindings, client);

	if (binding == NULL)
		return;
	hash_map_remove(&bindings->by_connection, &binding->by_connection);
	hash_map_remove(&bindings->by_session, &binding->by_session);
	free(binding);
	if (bindings->by_connection.count > 0)
		return;
	hash_map_fini(&bindings->by_connection);
	hash_map_fini(&bindings->by_session);
}

static struct binding *
find_or_add(struct bindings *bindings, struct client *client, uint64_t session)
{
	struct binding *binding = find(bindings, client);

	if (binding != NULL && binding->session == session)
		return binding;
	bindings_forget(bindings, client);
	binding = check_malloc(sizeof *binding);
	*binding = (struct binding){.client = client, .session = session, .seq = UINT64_MAX};
	hash_map_insert(&bindings->by_connection, &binding->by_connection,
	                hash_integer(client->connection->id));
	hash_map_insert(&bindings->by_session, &binding->by_session, hash_integer(session));
	return binding;
}

/* The end of the connection is reported later, so the table does not change during this call. */
static void
close_if_fenced(const struct binding *binding)
{
	struct connection *connection = binding->client->connection;

	if (binding->client->session != binding->session || connection->is_closing ||
	    !session_position_fences(binding->latest, binding->seq))
		return;
	log_debug("closing a connection: another has resumed its session session=%" PRIu64,
	          binding->session);
	connection_refuse(connection, SYNOD_SESSION_MOVED, NULL);
}

void
bindings_expect(struct bindings *bindings, struct client *client, uint64_t session)
{
	if (!client->is_gone)
		find_or_add(bindings, client, session);
}

void
bindings_bind(struct bindings *bindings, struct client *client, uint64_t session, uint64_t seq)
{
	struct binding *binding;

	if (client->is_gone)
		return;
	binding = find_or_add(bindings, client, session);
	binding->seq = seq;
	close_if_fenced(binding);
}

void
bindings_fence(struct bindings *bindings, uint64_t session, struct session_position position)
{
	HASH_MAP_EACH_MATCH (entry, &bindings->by_session, hash_integer(session)) {
		struct binding *binding = HASH_ITEM(entry, struct binding, by_session);

		binding->latest = position;
		close_if_fenced(binding);
	}
}
