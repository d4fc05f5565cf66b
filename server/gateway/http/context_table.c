/*
 * Creates, finds and evicts user contexts.
 *
 * Closing a handle ends its session, which takes a replicated write.  The event loop must not wait
 * for that, so reaper threads close the evicted contexts.
 */
#include "server/gateway/http/context_table.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "server/gateway/http/authentication.h"
#include "server/gateway/http/lease_renewal.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"

#define SECRET_TTL_MS    600000 /* a password or token is verified again after this time */
#define IDLE_MS          120000
#define REAPER_THREADS   16
#define REAPER_QUEUE_MAX 256 /* with a longer queue, a full table admits no new users */

TAILQ_HEAD(context_list, user_context);

/* The mutex protects all fields. */
struct reaper {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	struct context_list queue;
	unsigned count; /* queued or being closed */
	unsigned idle_threads, thread_count;
	pthread_t threads[REAPER_THREADS];
	bool is_stopping;
};

struct context_table {
	struct http_server *server;
	struct hash_map by_identity;
	size_t count_max;
	uint64_t seed;
	struct context_list contexts; /* the most recently used first */
	struct user_context *polled;  /* a list */
	struct user_context *evicted; /* a list, passed to the reaper at the end of the turn */
	struct reaper reaper;
};

/* Each context takes one of the member's client connections, and keeps it while idle.  Half of
 * them are left to other clients. */
static size_t
contexts_max(unsigned connections_max)
{
	size_t half = (connections_max + 1) / 2;

	return half < USER_CONTEXTS_MAX ? half : USER_CONTEXTS_MAX;
}

struct context_table *
context_table_new(struct http_server *server)
{
	struct context_table *table = check_calloc(1, sizeof *table);

	table->server = server;
	table->count_max = contexts_max(server->gateway.connections_max);
	table->seed = clock_random(clock_real());
	TAILQ_INIT(&table->contexts);
	TAILQ_INIT(&table->reaper.queue);
	pthread_mutex_init(&table->reaper.mutex, NULL);
	pthread_cond_init(&table->reaper.changed, NULL);
	return table;
}

/* ---- identities ---- */

static bool
is_same(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

/* Return "HOST:PORT" without the port, which differs between a client's connections. */
static struct slice
host_of(const char *source)
{
	const char *port = strrchr(source, ':');

	return (struct slice){(const uint8_t *)source,
	                      port != NULL ? (size_t)(port - source) : strlen(source)};
}

/* A context from before access control was enabled may hold an unverified token. */
static bool
matches(const struct user_context *user, const struct client_identity *identity)
{
	const struct client_identity *own = &user->client.identity;

	return user_context_now_ms(user) < user->expires_ms &&
	       user->had_access_control == atomic_load(user->client.options.has_access_control) &&
	       is_same(own->user, identity->user) && is_same(own->password, identity->password) &&
	       is_same(own->token, identity->token) &&
	       is_same(own->certificate, identity->certificate) &&
	       (identity->source == NULL ||
	        slice_equal(host_of(own->source), host_of(identity->source)));
}

/* The hash is seeded because clients choose the keys. */
static uint64_t
hash_identity(const struct context_table *table, const struct client_identity *identity)
{
	const char *const texts[] = {identity->user, identity->password, identity->token,
	                             identity->certificate};
	uint64_t hash = table->seed;

	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		if (texts[i] != NULL)
			hash = XXH3_64bits_withSeed(texts[i], strlen(texts[i]), hash + i);
	if (identity->source != NULL)
		hash = XXH3_64bits_withSeed(identity->source, host_of(identity->source).size, hash);
	return hash;
}

/* ---- the reaper ---- */

static void *
reap(void *context)
{
	struct reaper *reaper = context;

	pthread_mutex_lock(&reaper->mutex);
	while (!reaper->is_stopping || !TAILQ_EMPTY(&reaper->queue)) {
		struct user_context *user = TAILQ_FIRST(&reaper->queue);

		if (user == NULL) {
			reaper->idle_threads++;
			pthread_cond_wait(&reaper->changed, &reaper->mutex);
			reaper->idle_threads--;
			continue;
		}
		TAILQ_REMOVE(&reaper->queue, user, link);
		pthread_mutex_unlock(&reaper->mutex);
		user_context_disconnect(user);
		user_context_fini(user);
		free(user);
		pthread_mutex_lock(&reaper->mutex);
		reaper->count--;
	}
	pthread_mutex_unlock(&reaper->mutex);
	return NULL;
}

static void *
run_reaper(void *reaper)
{
	pthread_setname_np(pthread_self(), "http-closing");
	return reap(reaper);
}

static void
submit_evicted(struct context_table *table)
{
	struct reaper *reaper = &table->reaper;
	struct user_context *user;

	if (table->evicted == NULL)
		return;
	pthread_mutex_lock(&reaper->mutex);
	while ((user = table->evicted) != NULL) {
		table->evicted = user->next_evicted;
		member_client_detach(&user->client);
		member_client_detach(&user->streams.client);
		member_client_detach(&user->queries.client);
		TAILQ_REMOVE(&table->contexts, user, link);
		TAILQ_INSERT_TAIL(&reaper->queue, user, link);
		reaper->count++;
		if (reaper->idle_threads == 0 && reaper->thread_count < REAPER_THREADS &&
		    pthread_create(&reaper->threads[reaper->thread_count], NULL, run_reaper,
		                   reaper) == 0)
			reaper->thread_count++;
	}
	pthread_cond_broadcast(&reaper->changed);
	pthread_mutex_unlock(&reaper->mutex);
}

static bool
reaper_is_behind(struct reaper *reaper)
{
	unsigned count;

	pthread_mutex_lock(&reaper->mutex);
	count = reaper->count;
	pthread_mutex_unlock(&reaper->mutex);
	return count >= REAPER_QUEUE_MAX;
}

/* Wait until all evicted contexts are freed. */
static void
reaper_stop(struct reaper *reaper)
{
	pthread_mutex_lock(&reaper->mutex);
	reaper->is_stopping = true;
	pthread_cond_broadcast(&reaper->changed);
	pthread_mutex_unlock(&reaper->mutex);
	for (unsigned i = 0; i < reaper->thread_count; i++)
		pthread_join(reaper->threads[i], NULL);
	reap(reaper); /* in case no thread could be created */
}

/* ---- lookup and eviction ---- */

static bool
is_evictable(struct user_context *user)
{
	return !user->is_evicted && !user_context_is_busy(user);
}

/* USER stays in the list until the end of the turn: one of its callbacks may be running, or the
 * list may be being traversed. */
static void
evict(struct context_table *table, struct user_context *user)
{
	hash_map_remove(&table->by_identity, &user->by_identity);
	user->next_evicted = table->evicted;
	table->evicted = user;
	user->is_evicted = true;
}

static bool
evict_oldest(struct context_table *table)
{
	struct user_context *user = TAILQ_LAST(&table->contexts, context_list);

	if (reaper_is_behind(&table->reaper))
		return false;
	while (user != NULL && !is_evictable(user))
		user = TAILQ_PREV(user, context_list, link);
	if (user != NULL)
		evict(table, user);
	return user != NULL;
}

static struct user_context *
find_or_add(struct context_table *table, const struct client_identity *identity)
{
	struct http_server *server = table->server;
	uint64_t hash = hash_identity(table, identity);
	struct user_context *user;

	HASH_MAP_EACH_MATCH (entry, &table->by_identity, hash) {
		user = HASH_ITEM(entry, struct user_context, by_identity);
		if (matches(user, identity)) {
			TAILQ_REMOVE(&table->contexts, user, link);
			TAILQ_INSERT_HEAD(&table->contexts, user, link);
			return user;
		}
	}
	if (table->by_identity.count >= table->count_max && !evict_oldest(table))
		return NULL;
	user = check_malloc(sizeof *user);
	user_context_init(user, server, &server->loop, identity);
	user->expires_ms =
		identity_has_secret(identity) ? server->loop.now_ms + SECRET_TTL_MS : UINT64_MAX;
	user->had_access_control = atomic_load(server->gateway.has_access_control);
	hash_map_insert(&table->by_identity, &user->by_identity, hash);
	TAILQ_INSERT_HEAD(&table->contexts, user, link);
	return user;
}

/* The member needs the client's address to throttle guessed secrets and for the audit log, so each
 * host then has its own context.  Otherwise all hosts share one context and its caches. */
struct user_context *
context_table_get(struct context_table *table, const struct client_identity *identity)
{
	struct client_identity key = *identity;

	if (!identity_has_secret(identity) && !table->server->gateway.has_audit_log)
		key.source = NULL;
	return find_or_add(table, &key);
}

/* ---- periodic work ---- */

void
context_table_poll(struct user_context *user)
{
	struct context_table *table = user->server->contexts;

	if (user->is_polled)
		return;
	user->is_polled = true;
	user->next_polled = table->polled;
	table->polled = user;
}

void
context_table_turn(struct context_table *table)
{
	struct user_context *user = table->polled;

	table->polled = NULL;
	while (user != NULL) {
		struct user_context *next = user->next_polled;

		user->is_polled = false;
		lease_renewals_turn(user);
		worker_pool_collect(&user->workers);
		if (user->renewals != NULL || worker_pool_is_busy(&user->workers))
			context_table_poll(user);
		user = next;
	}
	submit_evicted(table);
}

bool
context_table_has_renewals(const struct context_table *table)
{
	const struct user_context *user = table->polled;

	while (user != NULL && user->renewals == NULL)
		user = user->next_polled;
	return user != NULL;
}

bool
context_table_is_empty(const struct context_table *table)
{
	return TAILQ_EMPTY(&table->contexts);
}

void
context_table_tick(struct context_table *table)
{
	uint64_t now_ms = table->server->loop.now_ms;
	struct user_context *user = TAILQ_FIRST(&table->contexts);

	while (user != NULL && !table->reaper.is_stopping) {
		struct user_context *next = TAILQ_NEXT(user, link);
		bool has_expired = now_ms >= user->expires_ms || now_ms >= user->used_ms + IDLE_MS;

		user_context_tick(user);
		/* A rejected handle stays rejected, so later requests need a new context. */
		if (synod_problem(user->client.synod, NULL, 0) == SYNOD_WRONG_LOGIN ||
		    synod_problem(user->streams.client.synod, NULL, 0) == SYNOD_WRONG_LOGIN)
			authentication_failed(user);
		if (has_expired && is_evictable(user))
			evict(table, user);
		user = next;
	}
}

/* ---- shutdown ---- */

void
context_table_end_waits(struct context_table *table)
{
	struct user_context *user;

	TAILQ_FOREACH(user, &table->contexts, link)
	{
		user_context_end_waits(user);
	}
}

void
context_table_disconnect(struct context_table *table)
{
	struct user_context *user;

	table->polled = NULL; /* some of them are about to be freed */
	TAILQ_FOREACH(user, &table->contexts, link)
	{
		if (is_evictable(user))
			evict(table, user);
	}
	submit_evicted(table);
	TAILQ_FOREACH(user, &table->contexts, link)
	{
		user_context_disconnect(user);
	}
	reaper_stop(&table->reaper);
}

void
context_table_free(struct context_table *table)
{
	struct user_context *user = TAILQ_FIRST(&table->contexts);

	while (user != NULL) {
		struct user_context *next = TAILQ_NEXT(user, link);

		user_context_fini(user);
		free(user);
		user = next;
	}
	hash_map_fini(&table->by_identity);
	pthread_mutex_destroy(&table->reaper.mutex);
	pthread_cond_destroy(&table->reaper.changed);
	free(table);
}
