/* Parks blocking queries until a watch reports a change or their wait time ends. */
#include "server/gateway/consul/blocking_query.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/kv.h"
#include "server/gateway/http/connection.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define WAIT_DEFAULT_MS 300000
#define WAIT_MAX_MS     600000

/* The nodes that a response depends on. */
struct watch_spec {
	char path[2][CONSUL_PATH_SIZE]; /* "" if unused */
	enum synod_scope scope[2];
	bool has_prefix; /* only changes to keys that start with `prefix` count */
	char prefix[CONSUL_PATH_SIZE];
};

/* ---- what to watch ---- */

bool
watch_all_services(struct exchange *exchange, struct watch_spec *spec)
{
	(void)exchange;
	strcpy(spec->path[0], "/services");
	spec->scope[0] = SYNOD_WATCH_SUBTREE;
	return true;
}

bool
watch_service(struct exchange *exchange, struct watch_spec *spec)
{
	snprintf(spec->path[0], sizeof spec->path[0], "/services/%s", consul_path_suffix(exchange));
	spec->scope[0] = SYNOD_WATCH_CHILDREN;
	return true;
}

bool
watch_sessions(struct exchange *exchange, struct watch_spec *spec)
{
	(void)exchange;
	strcpy(spec->path[0], SESSIONS_PATH);
	spec->scope[0] = SYNOD_WATCH_CHILDREN;
	return true;
}

static void
watch_subtrees(struct watch_spec *spec, size_t size)
{
	snprintf(spec->path[0], CONSUL_PATH_SIZE, "/%.*s", (int)size, spec->prefix);
	snprintf(spec->path[1], CONSUL_PATH_SIZE, "%s%s%.*s", KV_METADATA_PATH, size > 0 ? "/" : "",
	         (int)size, spec->prefix);
}

/* If the user may not watch the parent, the prefix selects only the node with that exact name.
 * Return false if SPEC already watches that node. */
static bool
narrow_watch(struct watch_spec *spec)
{
	size_t size = strlen(spec->prefix);

	if (!spec->has_prefix || size == 0 || spec->prefix[size - 1] == '/' ||
	    strcmp(spec->path[0] + 1, spec->prefix) == 0)
		return false;
	watch_subtrees(spec, size);
	return true;
}

/* Watch the keys that start with PREFIX, and their metadata. */
static bool
watch_prefix(const char *prefix, struct watch_spec *spec)
{
	size_t size = strlen(prefix);

	while (size > 0 && prefix[size - 1] != '/')
		size--;
	while (size > 0 && prefix[size - 1] == '/')
		size--;
	if (strlen(prefix) > PATH_SIZE_MAX)
		return false;
	spec->has_prefix = true;
	snprintf(spec->prefix, sizeof spec->prefix, "%s", prefix);
	spec->scope[0] = spec->scope[1] = SYNOD_WATCH_SUBTREE;
	watch_subtrees(spec, size);
	return true;
}

bool
watch_keys(struct exchange *exchange, struct watch_spec *spec)
{
	const char *key = consul_path_suffix(exchange);
	size_t size;

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys"))
		return watch_prefix(key, spec);
	if (!kv_key_paths(key, spec->path[0], spec->path[1]))
		return false;
	size = strlen(spec->path[1]);
	snprintf(spec->path[1] + size, CONSUL_PATH_SIZE - size, "/!lock");
	spec->scope[0] = SYNOD_WATCH_NODE;
	spec->scope[1] = SYNOD_WATCH_CHILDREN;
	return true;
}

/* ---- query groups ---- */

struct waiter {
	LIST_ENTRY(waiter) link;
	struct exchange *exchange;
	struct query_group *group;
	uint64_t deadline_ms;
};

/* Identical queries from the same user share one set of watches and one response. */
struct query_group {
	struct hash_entry by_key; /* while the group is open */
	LIST_ENTRY(query_group) link;
	struct blocking_queries *queries;
	char *key; /* NULL once the group is closed; the next tick frees it */
	exchange_handler *handler;
	struct watch_spec spec;
	uint64_t index;
	struct synod_watch *watches[2];
	LIST_HEAD(, waiter) waiters;
};

static void
close_watches(struct query_group *group)
{
	for (size_t i = 0; i < 2; i++) {
		synod_watch_close(group->watches[i]);
		group->watches[i] = NULL;
	}
}

static void
close_group(struct query_group *group)
{
	close_watches(group);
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

		if (waiter->deadline_ms <= now_ms) {
			struct exchange *exchange = remove_waiter(waiter);

			exchange->followers = first;
			first = exchange;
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

static bool
is_relevant(const struct query_group *group, const struct synod_change *change)
{
	const char *path = change->path;
	size_t place = sizeof KV_METADATA_PATH - 1;

	if (!group->spec.has_prefix)
		return true;
	if (strncmp(path, KV_METADATA_PATH "/", place + 1) == 0)
		path += place;
	return !kv_key_is_reserved(path + 1) &&
	       strncmp(path + 1, group->spec.prefix, strlen(group->spec.prefix)) == 0;
}

static int open_watches(struct query_group *group, struct synod *synod);

/* After a permission error, watch a smaller subtree if the query allows it. */
static bool
retry_with_narrower_watch(struct query_group *group)
{
	if (!narrow_watch(&group->spec))
		return false;
	close_watches(group);
	return open_watches(group, LIST_FIRST(&group->waiters)->exchange->user->client.synod) ==
	       SYNOD_OK;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct query_group *group = context;
	bool is_due = event->kind != SYNOD_EVENT_CHANGES;
	struct exchange *exchange;

	(void)watch;
	for (size_t i = 0; i < event->change_count && !is_due; i++)
		is_due = is_relevant(group, &event->changes[i]);
	if (!is_due || group->key == NULL)
		return;
	if (event->kind == SYNOD_EVENT_END && event->error == SYNOD_DENIED &&
	    retry_with_narrower_watch(group))
		return;
	exchange = take_due_waiters(group, UINT64_MAX);
	/* An index beyond the current revision comes from another ensemble.  Respond with the
	 * current index, so that the client resets its own. */
	if (event->kind == SYNOD_EVENT_END && event->error != SYNOD_BAD_ARGUMENT) {
		exchange_fail(exchange, event->error, event->message);
		return;
	}
	exchange->at_least = event->kind == SYNOD_EVENT_END ? 0 : event->revision;
	synod_trace_use(exchange->trace.text);
	group->handler(exchange);
	synod_trace_use(NULL);
}

static int
open_watches(struct query_group *group, struct synod *synod)
{
	struct synod_watch_options options = {
		.from = group->index + 1,
		.on_event = on_event,
		.context = group,
	};
	int error = synod != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;

	for (size_t i = 0; i < 2 && error == SYNOD_OK; i++) {
		options.scope = group->spec.scope[i];
		if (group->spec.path[i][0] != '\0')
			error = synod_watch_open(synod, group->spec.path[i], &options,
			                         &group->watches[i]);
	}
	return error;
}

/* Build the key of a group from the request (without ?wait=) and the client's identity. */
static char *
group_key(struct exchange *exchange, const struct http_route *route)
{
	struct slice credentials = head_field(&exchange->head, "authorization");
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, route->path, strlen(route->path));
	buffer_append(&text, exchange->path, strlen(exchange->path));
	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const struct parameter *parameter = &exchange->parameters[i];

		if (strcmp(parameter->name, "wait") == 0)
			continue;
		buffer_append(&text, "\n", 1);
		buffer_append(&text, parameter->name, strlen(parameter->name));
		buffer_append(&text, "\n", 1);
		buffer_append(&text, parameter->value, strlen(parameter->value));
	}
	buffer_append(&text, "\n\n", 2);
	buffer_append(&text, http_connection_certificate_name(exchange->connection),
	              strlen(http_connection_certificate_name(exchange->connection)));
	buffer_append(&text, "\n", 1);
	if (credentials.size > 0)
		buffer_append(&text, credentials.bytes, credentials.size);
	buffer_append(&text, "", 1);
	CHECK(!text.failed);
	return (char *)text.bytes;
}

/* Return NULL if the request has nothing to watch. */
static struct query_group *
find_or_add_group(struct exchange *exchange, const struct http_route *route,
                  watch_spec_builder *watch)
{
	struct blocking_queries *queries = http_user_state(exchange->user, &consul_api);
	char *key = group_key(exchange, route);
	uint64_t hash = hash_bytes(slice_of(key));
	struct query_group *group;

	HASH_MAP_EACH_MATCH (entry, &queries->by_key, hash) {
		group = HASH_ITEM(entry, struct query_group, by_key);
		if (strcmp(group->key, key) == 0) {
			free(key);
			return group;
		}
	}
	group = check_calloc(1, sizeof *group);
	if (!watch(exchange, &group->spec)) {
		free(key);
		free(group);
		return NULL;
	}
	group->queries = queries;
	group->key = key;
	group->handler = route->handler;
	group->index = strtoull(exchange_parameter(exchange, "index"), NULL, 10);
	hash_map_insert(&queries->by_key, &group->by_key, hash);
	LIST_INSERT_HEAD(&queries->groups, group, link);
	return group;
}

bool
blocking_query_start(struct exchange *exchange, const struct http_route *route,
                     watch_spec_builder *watch)
{
	const char *index = exchange_parameter(exchange, "index");
	const char *time = exchange_parameter(exchange, "wait");
	struct user_context *user = exchange->user;
	struct query_group *group;
	struct waiter *waiter;
	uint64_t wait_ms = WAIT_DEFAULT_MS;
	int error = SYNOD_OK;

	if (index != NULL && strspn(index, "0123456789") != strlen(index)) {
		consul_respond_error(exchange, 400,
		                     "Invalid index: must be a non-negative integer");
		return true;
	}
	if (user_context_is_closing(user) || watch == NULL || index == NULL ||
	    strtoull(index, NULL, 10) == 0)
		return false;
	if (time != NULL && time[0] != '\0' && !consul_parse_duration(time, &wait_ms)) {
		consul_respond_error(exchange, 400,
		                     "Invalid wait time: must be a duration such as 10s or 5m");
		return true;
	}
	group = find_or_add_group(exchange, route, watch);
	if (group == NULL)
		return false;
	waiter = check_calloc(1, sizeof *waiter);
	*waiter = (struct waiter){.exchange = exchange, .group = group};
	if (wait_ms == 0)
		wait_ms = WAIT_DEFAULT_MS;
	waiter->deadline_ms =
		user_context_now_ms(user) + (wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS);
	exchange->work = waiter;
	exchange->on_gone = on_gone;
	if (LIST_EMPTY(&group->waiters))
		error = open_watches(group, user_context_synod(user));
	LIST_INSERT_HEAD(&group->waiters, waiter, link);
	if (error != SYNOD_OK)
		exchange_fail(take_due_waiters(group, UINT64_MAX), error, NULL);
	return true;
}

static void
respond_to_timed_out(struct query_group *group, uint64_t now_ms)
{
	struct exchange *exchange = group->key != NULL ? take_due_waiters(group, now_ms) : NULL;

	if (exchange == NULL)
		return;
	exchange->index = group->index;
	group->handler(exchange);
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
			free(group);
		}
		group = next;
	}
}

void
blocking_queries_tick(struct user_context *user)
{
	struct blocking_queries *queries = http_user_state(user, &consul_api);
	uint64_t now_ms = user_context_is_closing(user) ? UINT64_MAX : user_context_now_ms(user);

	/* A response may start further queries, which are inserted at the head. */
	for (struct query_group *group = LIST_FIRST(&queries->groups); group != NULL;
	     group = LIST_NEXT(group, link))
		respond_to_timed_out(group, now_ms);
	free_closed_groups(queries);
}

void
blocking_queries_close(struct user_context *user)
{
	struct blocking_queries *queries = http_user_state(user, &consul_api);

	free_closed_groups(queries);
	hash_map_fini(&queries->by_key);
}
