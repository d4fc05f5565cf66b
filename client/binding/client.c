/* Opening and closing a client, its events, and the questions that need no member. */
#include "client/binding/client.h"

#include <string.h>

#include "client/api/handle.h"
#include "client/binding/encode.h"
#include "client/binding/internal.h"
#include "client/internal/recipe_support.h"
#include "shared/base/clock.h"

/* Log lines may fill only this much of the queue, so that they never displace other events. */
#define LOG_BYTES_MAX (1u << 20)

/* All children are closed.  Those with an outcome get it during synod_close() at the latest. */
static void
close_client(struct binding_object *object)
{
	struct binding_client *client = object->client;
	struct binding_object *child;

	synod_close(object->synod);
	while ((child = SLIST_FIRST(&client->kept)) != NULL) {
		SLIST_REMOVE_HEAD(&client->kept, kept_link);
		binding_finish(child, SYNOD_CLOSED, NULL, NULL);
		binding_unref(child);
	}
	binding_finish(object, SYNOD_OK, NULL, NULL);
}

const struct binding_class binding_client_class = {
	.size = sizeof(struct binding_client),
	.has_outcome = true,
	.close_blocks = true,
	.close = close_client,
};

/* ---- events ---- */

static void
on_log(void *context, enum synod_log_level level, const char *text)
{
	struct buffer payload = BUFFER_EMPTY;

	if (binding_queued_bytes(context) >= LOG_BYTES_MAX) {
		binding_count_dropped(context);
		return;
	}
	binding_put_u32(&payload, level);
	binding_put_text(&payload, text);
	binding_post(context, BINDING_CLIENT_LOG, &payload);
}

/* The latest state is delivered even if the queue is full. */
static void
on_state(void *context, const struct synod_state_info *info)
{
	struct buffer payload = BUFFER_EMPTY;

	binding_put_u32(&payload, info->state);
	binding_put_u32(&payload, info->remaining_ms);
	binding_put_u32(&payload, (uint32_t)info->error);
	binding_put_u64(&payload, info->session);
	binding_put_u64(&payload, clock_now_us(clock_real()));
	binding_put_text(&payload, info->member);
	binding_put_text(&payload, info->why);
	binding_post_state(context, BINDING_CLIENT_STATE, &payload);
}

static void
on_loss(void *context, const struct synod_change *change)
{
	struct buffer payload = BUFFER_EMPTY;

	binding_put_change(&payload, change);
	binding_post(context, BINDING_CLIENT_LOSS, &payload);
}

int
synod_binding_open(uint64_t id, const struct synod_options *given, bool reports_losses)
{
	struct synod_options options = *given;
	struct binding_object *client;
	int error = binding_new(&binding_client_class, id, 0, &client);

	if (error != SYNOD_OK)
		return error;
	options.own_loop = false;
	options.context = client;
	options.on_state = NULL;
	options.on_state_info = on_state;
	options.on_log = on_log;
	options.on_loss = reports_losses ? on_loss : NULL;
	error = synod_open(&options, &client->synod);
	if (error != SYNOD_OK)
		binding_end(client);
	binding_unpin(client);
	return error;
}

/* ---- questions ---- */

static int64_t
answer(uint64_t id, void (*encode)(struct buffer *out, struct synod *synod), void *buffer,
       size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	struct binding_object *client;
	int error = binding_pin(&binding_client_class, id, &client);

	if (error != SYNOD_OK)
		return -error;
	encode(&payload, client->synod);
	binding_unpin(client);
	return binding_copy_out(&payload, buffer, capacity);
}

static void
put_session(struct buffer *out, struct synod *synod)
{
	binding_put_u64(out, synod_session_id(synod));
	binding_put_u32(out, synod_session_remaining_ms(synod));
}

int64_t
synod_binding_session(uint64_t id, void *buffer, size_t capacity)
{
	return answer(id, put_session, buffer, capacity);
}

static void
put_session_key(struct buffer *out, struct synod *synod)
{
	struct synod_session_key key = {0};

	binding_put_u32(out, (uint32_t)synod_session_export(synod, &key));
	binding_put_u64(out, key.id);
	binding_put_bytes(out, key.secret, key.secret_size);
	explicit_bzero(&key, sizeof key);
}

int64_t
synod_binding_session_key(uint64_t id, void *buffer, size_t capacity)
{
	return answer(id, put_session_key, buffer, capacity);
}

static void
put_problem(struct buffer *out, struct synod *synod)
{
	char text[512] = "";

	binding_put_u32(out, (uint32_t)synod_problem(synod, text, sizeof text));
	binding_put_text(out, text);
}

int64_t
synod_binding_problem(uint64_t id, void *buffer, size_t capacity)
{
	return answer(id, put_problem, buffer, capacity);
}

static void
put_statistics(struct buffer *out, struct synod *synod)
{
	struct synod_statistics statistics;

	_Static_assert(offsetof(struct synod_statistics, member) == 21 * sizeof(uint64_t),
	               "the numbers precede the member");
	synod_statistics(synod, &statistics);
	buffer_append(out, &statistics, offsetof(struct synod_statistics, member));
	binding_put_text(out, statistics.member);
	binding_put_u64(out, statistics.moves);
}

int64_t
synod_binding_statistics(uint64_t id, void *buffer, size_t capacity)
{
	return answer(id, put_statistics, buffer, capacity);
}

int64_t
synod_binding_margin(uint64_t id)
{
	struct binding_object *client;
	unsigned margin_ms;
	int error = binding_pin(&binding_client_class, id, &client);

	if (error != SYNOD_OK)
		return -error;
	margin_ms = handle_margin_ms(client->synod);
	binding_unpin(client);
	return margin_ms;
}

int
synod_binding_leave_to_expire(uint64_t id)
{
	struct binding_object *client;
	int error = binding_pin(&binding_client_class, id, &client);

	if (error != SYNOD_OK)
		return error;
	session_leave_to_expire(client->synod->session);
	binding_unpin(client);
	return SYNOD_OK;
}

int
synod_binding_add_digest(uint64_t id, const char *user, const char *password)
{
	struct binding_object *client;
	int error = binding_pin(&binding_client_class, id, &client);

	if (error != SYNOD_OK)
		return error;
	error = synod_add_digest(client->synod, user, password);
	binding_unpin(client);
	return error;
}
