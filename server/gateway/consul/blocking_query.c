/* Parks blocking queries until a watch reports a change or their wait time ends. */
#include "server/gateway/consul/blocking_query.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define WAIT_DEFAULT_MS 300000
#define WAIT_MAX_MS     600000
#define JITTER_FRACTION 16
#define TIMER_STEP_MS   50 /* timeouts within one step share one pass over the waiters */

/* A user with more groups than this gets a connection for their watches. */
#define SHARING_GROUPS_MAX 4

/* ---- the timer ---- */

static void
on_time(void *context)
{
	struct blocking_queries *queries = http_user_state(context, &consul_api);

	queries->timer_due_ms = 0;
	blocking_queries_tick(context);
}

static void
on_timer_gone(void *context)
{
	struct blocking_queries *queries = http_user_state(context, &consul_api);

	queries->timer = NULL;
}

/* Clients allow only a little more than their wait time, so the server's tick is too coarse.  It
 * remains as the fallback if there is no timer. */
static void
set_timer(const struct exchange *exchange)
{
	struct user_context *user = exchange->user;
	struct blocking_queries *queries = http_user_state(user, &consul_api);
	const struct synod_hook_options options = {
		.on_time = on_time, .on_gone = on_timer_gone, .context = user};
	uint64_t due_ms = ((exchange->blocking.deadline_ms / TIMER_STEP_MS) + 1) * TIMER_STEP_MS;
	uint64_t now_ms = user_context_now_ms(user);

	if (queries->timer_due_ms != 0 && queries->timer_due_ms <= due_ms)
		return;
	if (queries->timer == NULL &&
	    synod_hook_add(user_context_synod(user), &options, &queries->timer) != SYNOD_OK)
		return;
	queries->timer_due_ms = due_ms;
	synod_hook_after(queries->timer, due_ms > now_ms ? (unsigned)(due_ms - now_ms) : 0);
}

/* ---- query groups ---- */

struct waiter {
	LIST_ENTRY(waiter) link;
	struct exchange *exchange;
	struct query_group *group;
};

/* Identical queries from the same user share one set of watches and one response. */
struct query_group {
	struct hash_entry by_key; /* while the group is open */
	LIST_ENTRY(query_group) link;
	struct blocking_queries *queries;
	char *key; /* NULL once the group is closed; the next tick frees it */
	exchange_handler *handler;
	struct watch_spec spec;
	uint64_t revision; /* changes after it wake the group */
	struct synod_watch *watches[WATCH_SPEC_PATHS];
	struct watch_client *watcher;
	bool shares_connection; /* its watches are on the connection for requests */
	void *subscription;
	LIST_HEAD(, waiter) waiters;
};

static void
group_free(struct query_group *group)
{
	for (size_t i = 0; i < WATCH_SPEC_PATHS; i++)
		free(group->spec.path[i]);
	free(group->spec.subject);
	free(group);
}

static void
close_watches(struct query_group *group)
{
	for (size_t i = 0; i < WATCH_SPEC_PATHS; i++) {
		synod_watch_close(group->watches[i]);
		group->watches[i] = NULL;
	}
}

static void
close_group(struct query_group *group)
{
	close_watches(group);
	if (group->subscription != NULL)
		group->spec.unsubscribe(group->subscription);
	group->subscription = NULL;
	hash_map_remove(&group->queries->by_key, &group->by_key);
	free(group->key);
	group->key = NULL;
}

static struct exchange *
remove_waiter(struct waiter *waiter)
{
	struct exchange *exchange = waiter->exchange;

	LIST_REMOVE(waiter, link);
	free(waiter);
	exchange->work = NULL;
	exchange_waited(exchange);
	exchange->on_gone = NULL;
	return exchange;
}

/* Remove the waiters that are due at NOW_MS, and return their exchanges as one chain, or NULL.
 * Close the group if no waiter remains. */
static struct exchange *
take_due_waiters(struct query_group *group, uint64_t now_ms)
{
	struct waiter *waiter = LIST_FIRST(&group->waiters);
	struct exchange *first = NULL;

	while (waiter != NULL) {
		struct waiter *next = LIST_NEXT(waiter, link);

		if (waiter->exchange->blocking.deadline_ms <= now_ms) {
			struct exchange *exchange = remove_waiter(waiter);

			exchange->followers = first;
			first = exchange;
		} else {
			set_timer(waiter->exchange);
		}
		waiter = next;
	}
	if (LIST_EMPTY(&group->waiters))
		close_group(group);
	return first;
}

static void
on_gone(struct exchange *exchange)
{
	struct query_group *group = ((struct waiter *)exchange->work)->group;

	exchange_free(remove_waiter(exchange->work));
	if (LIST_EMPTY(&group->waiters))
		close_group(group);
}

static void
add_waiter(struct query_group *group, struct exchange *exchange)
{
	struct waiter *waiter = check_malloc(sizeof *waiter);

	*waiter = (struct waiter){.exchange = exchange, .group = group};
	exchange->work = waiter;
	exchange->on_gone = on_gone;
	LIST_INSERT_HEAD(&group->waiters, waiter, link);
	set_timer(exchange);
}

/* Run the handler once for all waiters that are due at NOW_MS. */
static void
run_due_waiters(struct query_group *group, uint64_t now_ms)
{
	struct exchange *exchange = group->key != NULL ? take_due_waiters(group, now_ms) : NULL;

	if (exchange == NULL)
		return;
	handle_use_trace(&exchange->trace);
	group->handler(exchange);
	synod_trace_use(NULL);
}

void
blocking_query_wake(struct query_group *group)
{
	run_due_waiters(group, UINT64_MAX);
}

static int open_watches(struct query_group *group);

/* After a permission error, watch a smaller subtree if the query allows it. */
static bool
retry_with_narrower_watch(struct query_group *group)
{
	if (group->spec.narrow == NULL || !group->spec.narrow(&group->spec))
		return false;
	close_watches(group);
	return open_watches(group) == SYNOD_OK;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct query_group *group = context;
	bool is_due = event->kind != SYNOD_EVENT_CHANGES;

	(void)watch;
	for (size_t i = 0; i < event->change_count && !is_due; i++)
		is_due = group->spec.is_relevant == NULL ||
		         group->spec.is_relevant(&group->spec, event->changes[i].path);
	if (!is_due || group->key == NULL)
		return;
	if (event->kind != SYNOD_EVENT_END)
		blocking_query_wake(group);
	else if (event->error != SYNOD_DENIED || !retry_with_narrower_watch(group))
		exchange_fail(take_due_waiters(group, UINT64_MAX), event->error, event->message);
}

static int
open_watches(struct query_group *group)
{
	struct synod_watch_options options = {
		.from = group->revision + 1,
		.on_event = on_event,
		.context = group,
	};
	struct synod *synod = watch_client_synod(group->watcher);
	int error = synod != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;

	group->shares_connection = !group->watcher->is_usable;
	for (size_t i = 0; i < WATCH_SPEC_PATHS && error == SYNOD_OK; i++) {
		options.scope = group->spec.scope[i];
		if (group->spec.path[i] == NULL)
			continue;
		if (group->queries->by_key.count > SHARING_GROUPS_MAX || group->spec.is_privileged)
			watch_client_connect(group->watcher, group->spec.path[i]);
		error = synod_watch_open(synod, group->spec.path[i], &options, &group->watches[i]);
	}
	return error;
}

/* The length comes first, because a decoded path or parameter can contain any separator. */
static void
append_field(struct buffer *text, const char *field)
{
	char length[24];

	buffer_append(text, length,
	              (size_t)snprintf(length, sizeof length, " %zu:", strlen(field)));
	buffer_append(text, field, strlen(field));
}

/* Build the key of a group from the request (without ?wait=) and the client's identity. */
static char *
group_key(struct exchange *exchange)
{
	const struct http_route *route = exchange->blocking.route;
	struct slice credentials = head_field(&exchange->head, "authorization");
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, route->path, strlen(route->path));
	append_field(&text, exchange->path);
	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const struct parameter *parameter = &exchange->parameters[i];

		if (strcmp(parameter->name, "wait") == 0)
			continue;
		append_field(&text, parameter->name);
		append_field(&text, parameter->value);
	}
	buffer_append(&text, "\n\n", 2);
	if (exchange->connection != NULL)
		append_field(&text, http_connection_certificate_name(exchange->connection));
	if (credentials.size > 0)
		buffer_append(&text, credentials.bytes, credentials.size);
	buffer_append(&text, "", 1);
	CHECK(!text.failed);
	return (char *)text.bytes;
}

static struct query_group *
find_group(struct exchange *exchange, const char *key)
{
	struct blocking_queries *queries = http_user_state(exchange->user, &consul_api);

	HASH_MAP_EACH_MATCH (entry, &queries->by_key, hash_bytes(slice_of(key))) {
		struct query_group *group = HASH_ITEM(entry, struct query_group, by_key);

		if (strcmp(group->key, key) == 0)
			return group;
	}
	return NULL;
}

/* Return NULL if the request has nothing to watch. */
static struct query_group *
add_group(struct exchange *exchange, const char *key, uint64_t revision)
{
	struct blocking_queries *queries = http_user_state(exchange->user, &consul_api);
	struct query_group *group = check_calloc(1, sizeof *group);

	if (!exchange->blocking.watch(exchange, &group->spec)) {
		group_free(group);
		return NULL;
	}
	group->queries = queries;
	group->watcher = group->spec.is_privileged ? &exchange->user->server->own.queries
	                                           : &exchange->user->queries;
	group->key = check_strdup(key);
	group->handler = exchange->blocking.route->handler;
	group->revision = revision;
	hash_map_insert(&queries->by_key, &group->by_key, hash_bytes(slice_of(key)));
	LIST_INSERT_HEAD(&queries->groups, group, link);
	return group;
}

/* ---- requests ---- */

/* As in Consul, the wait grows by up to a sixteenth, so that clients do not return together. */
static uint64_t
with_jitter(uint64_t wait_ms)
{
	return wait_ms + randombytes_uniform((uint32_t)(wait_ms / JITTER_FRACTION) + 1);
}

/* LuaJIT writes an index of more than 14 digits, as they are after a restore, like 4.72e+15.  An
 * unescaped plus sign arrives as a space. */
static bool
is_rounded(const char *number)
{
	const char *exponent = number + strspn(number, "0123456789.");

	return exponent > number && exponent[0] == 'e' &&
	       (exponent[1] == '+' || exponent[1] == ' ') && exponent[2] != '\0' &&
	       exponent[2 + strspn(exponent + 2, "0123456789")] == '\0';
}

bool
blocking_query_parse(struct exchange *exchange, uint64_t *index, uint64_t *wait_ms)
{
	const char *number = exchange_parameter(exchange, "index");
	const char *wait = exchange_parameter(exchange, "wait");

	*index = *wait_ms = 0;
	if (wait != NULL && wait[0] != '\0' &&
	    !consul_parse_duration(wait + (wait[0] == '-'), wait_ms)) {
		consul_respond_error(exchange, 400, "Invalid wait time");
		return false;
	}
	if (wait == NULL || wait[0] == '-' || *wait_ms == 0)
		*wait_ms = WAIT_DEFAULT_MS;
	*wait_ms = with_jitter(*wait_ms < WAIT_MAX_MS ? *wait_ms : WAIT_MAX_MS);
	/* Waiting for a rounded index could miss a change. */
	if (number == NULL || is_rounded(number))
		return true;
	errno = 0;
	*index = strtoull(number, NULL, 10);
	if (errno == 0 && strspn(number, "0123456789") == strlen(number))
		return true;
	consul_respond_error(exchange, 400, "Invalid index");
	return false;
}

bool
blocking_query_start(struct exchange *exchange, const struct http_route *route,
                     watch_spec_builder *watch)
{
	struct query_group *group;
	uint64_t index, wait_ms;
	char *key;

	if (watch == NULL)
		return false;
	if (!blocking_query_parse(exchange, &index, &wait_ms))
		return true;
	if (index == 0 || user_context_is_closing(exchange->user))
		return false;
	exchange->blocking.route = route;
	exchange->blocking.watch = watch;
	exchange->blocking.index = index;
	exchange->blocking.deadline_ms = user_context_now_ms(exchange->user) + wait_ms;
	/* An open group has seen no change since its own read, so this request needs none. */
	key = group_key(exchange);
	group = find_group(exchange, key);
	free(key);
	if (group != NULL)
		add_waiter(group, exchange);
	return group != NULL;
}

uint64_t
blocking_query_index(const struct exchange *exchange)
{
	if (exchange->job != NULL || user_context_is_closing(exchange->user) ||
	    exchange->blocking.deadline_ms <= user_context_now_ms(exchange->user))
		return 0;
	return exchange->blocking.index;
}

/* Park EXCHANGE and its followers in GROUP, and start to watch if they are the first. */
static void
park(struct query_group *group, struct exchange *exchange)
{
	int error = SYNOD_OK;

	if (LIST_EMPTY(&group->waiters) && group->spec.subscribe != NULL)
		error = group->spec.subscribe(&group->spec, exchange, group, group->revision,
		                              &group->subscription);
	else if (LIST_EMPTY(&group->waiters))
		error = open_watches(group);
	while (exchange != NULL) {
		struct exchange *next = exchange->followers;

		exchange->followers = NULL;
		add_waiter(group, exchange);
		exchange = next;
	}
	if (error != SYNOD_OK)
		exchange_fail(take_due_waiters(group, UINT64_MAX), error, NULL);
}

bool
blocking_query_wait(struct exchange *exchange, uint64_t index, uint64_t revision)
{
	uint64_t awaited = blocking_query_index(exchange);
	struct query_group *group;
	char *key;

	if (awaited == 0 || index > awaited)
		return false;
	/* An index beyond the current revision comes from another ensemble.  Respond with the
	 * current index, so that the client resets its own.  A stale read may merely lag. */
	if (awaited > revision && awaited > 1 && !exchange_has(exchange, "stale"))
		return false;
	key = group_key(exchange);
	group = find_group(exchange, key);
	if (group == NULL)
		group = add_group(exchange, key, revision);
	free(key);
	if (group != NULL)
		park(group, exchange);
	return group != NULL;
}

/* A group may close inside one of its own watch callbacks, so it is freed later. */
static void
free_closed_groups(struct blocking_queries *queries)
{
	struct query_group *group = LIST_FIRST(&queries->groups);

	while (group != NULL) {
		struct query_group *next = LIST_NEXT(group, link);

		if (group->key == NULL) {
			LIST_REMOVE(group, link);
			group_free(group);
		}
		group = next;
	}
}

/* Move the watches of GROUP to their own connection, once it is usable. */
static void
move_watches(struct query_group *group)
{
	if (group->key == NULL || !group->shares_connection || !group->watcher->is_usable)
		return;
	close_watches(group);
	if (open_watches(group) != SYNOD_OK)
		blocking_query_wake(group);
}

/* No change tells of this, and queries of the catalog have no watch that the member could end. */
static bool
has_expired_token(const struct user_context *user)
{
	uint64_t expires_ms = member_client_token_expiry(&user->client);

	return expires_ms != 0 && clock_wall_ms(clock_real()) >= expires_ms;
}

void
blocking_queries_tick(struct user_context *user)
{
	struct blocking_queries *queries = http_user_state(user, &consul_api);
	bool are_all_due = user_context_is_closing(user) || has_expired_token(user);
	uint64_t now_ms = are_all_due ? UINT64_MAX : user_context_now_ms(user);

	/* A response may start further queries, which are inserted at the head. */
	for (struct query_group *group = LIST_FIRST(&queries->groups); group != NULL;
	     group = LIST_NEXT(group, link)) {
		run_due_waiters(group, now_ms);
		move_watches(group);
	}
	free_closed_groups(queries);
}

void
blocking_queries_close(struct user_context *user)
{
	struct blocking_queries *queries = http_user_state(user, &consul_api);

	free_closed_groups(queries);
	hash_map_fini(&queries->by_key);
}
