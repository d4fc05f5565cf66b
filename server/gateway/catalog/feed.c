/* Lists and watches what the catalog index holds. */
#include "server/gateway/catalog/feed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "client/internal/local.h"
#include "server/gateway/catalog/member_changes.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"
#include "shared/protocol/op.h"
#include "shared/protocol/path.h"
#include "shared/protocol/revocation.h"

#define IN_FLIGHT_MAX 16 /* so that loading leaves the executor time for other clients */
#define WATCH_COUNT   4

static const char *const watched_paths[WATCH_COUNT] = {SERVICES_PATH, ACCESS_PATH, REVOCATIONS_PATH,
                                                       MEMBER_CHANGES_PATH};

/* A listing, or after loading the stat of a service. */
struct fetch {
	STAILQ_ENTRY(fetch) link;
	struct catalog_feed *feed;
	char path[];
};

struct catalog_feed {
	struct synod *synod;
	struct catalog_builder *builder; /* NULL: closed */
	unsigned references;             /* the owner, and each call in flight */
	int error;
	STAILQ_HEAD(, fetch) queue;
	unsigned in_flight;
	/* A view waits for the stat of a modified service, so that a new brake appears with its
	 * revision.  It waits for only one, so that a stream of writes cannot hold views back. */
	const struct fetch *awaited;
	bool has_waited;
	uint64_t oldest, newest; /* revisions of the listings */
	struct synod_watch *watches[WATCH_COUNT];
	bool is_partial[WATCH_COUNT]; /* the rest of a revision follows */
	bool is_watching, is_loaded;
	bool is_asking_members, has_asked_members;
	bool has_read_member_changes;
	uint64_t members_revision; /* of MEMBER_CHANGES_PATH */
	char member_changes[MEMBER_CHANGES_SIZE];
};

struct sync {
	struct catalog_feed *feed;
	void (*done)(void *context, int error, uint64_t revision);
	void *context;
};

static void
release(struct catalog_feed *feed)
{
	if (--feed->references == 0)
		free(feed);
}

static void
fail(struct catalog_feed *feed, int error)
{
	if (feed->error == SYNOD_OK)
		feed->error = error;
}

/* ---- barriers ---- */

static void
on_synced(void *context, const struct synod_result *result)
{
	struct sync *sync = context;
	struct catalog_feed *feed = sync->feed;

	if (feed->error == SYNOD_OK && result->error == SYNOD_OK)
		catalog_builder_add_stat(feed->builder, "/", &result->node.stat);
	sync->done(sync->context, feed->error != SYNOD_OK ? feed->error : result->error,
	           result->revision);
	free(sync);
	release(feed);
}

/* On one handle, events precede the results that reflect them.  So any read is a barrier, wherever
 * the last writes were.  A local read is exempt from that order while the handle reconnects. */
void
catalog_feed_sync(struct catalog_feed *feed, uint64_t at_least,
                  void (*done)(void *context, int error, uint64_t revision), void *context)
{
	struct sync *sync = check_malloc(sizeof *sync);
	const struct synod_read_options options = {
		.call = {.done = on_synced, .context = sync},
		.consistency = SYNOD_AT_LEAST,
		.at_least = at_least,
	};
	int error;

	*sync = (struct sync){feed, done, context};
	feed->references++;
	error = synod_stat(feed->synod, "/", &options, NULL);
	if (error != SYNOD_OK)
		on_synced(sync, &(struct synod_result){.error = error});
}

static void
on_member_changes(void *context, const struct synod_result *result)
{
	struct catalog_feed *feed = context;
	const struct synod_node *node = &result->node;

	if (result->error != SYNOD_NOT_FOUND)
		fail(feed, result->error);
	if (result->error == SYNOD_OK && node->stat.modified > feed->members_revision) {
		feed->members_revision = node->stat.modified;
		snprintf(feed->member_changes, sizeof feed->member_changes, "%.*s", (int)node->size,
		         node->size > 0 ? (const char *)node->data : "");
	}
	feed->has_read_member_changes = true;
	release(feed);
}

/* This read is a barrier too, so its revision reaches no view before the earlier changes. */
static void
read_member_changes(struct catalog_feed *feed, uint64_t at_least)
{
	const struct synod_read_options options = {
		.call = {.done = on_member_changes, .context = feed},
		.consistency = SYNOD_AT_LEAST,
		.at_least = at_least,
	};
	int error = synod_get(feed->synod, MEMBER_CHANGES_PATH, &options, NULL);

	fail(feed, error);
	feed->references += error == SYNOD_OK;
}

/* ---- watches ---- */

static struct fetch *enqueue(struct catalog_feed *feed, const char *path);
static void send_fetches(struct catalog_feed *feed);

static void
fetch_brake(struct catalog_feed *feed, const struct synod_change *change)
{
	struct fetch *fetch = enqueue(feed, change->path);

	*strchrnul(fetch->path + sizeof SERVICES_PATH, '/') = '\0'; /* an instance's service */
	if (change->kind != SYNOD_CREATED && !feed->has_waited) {
		feed->awaited = fetch;
		feed->has_waited = true;
	}
}

/* A STATE event means that the history has been trimmed, and changes are missing. */
static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct catalog_feed *feed = context;

	if (event->kind == SYNOD_EVENT_STATE)
		fail(feed, SYNOD_COMPACTED);
	if (event->kind == SYNOD_EVENT_END)
		fail(feed, event->error == SYNOD_TOO_LARGE ? SYNOD_COMPACTED : event->error);
	if (event->kind != SYNOD_EVENT_CHANGES || feed->error != SYNOD_OK)
		return;
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (feed->watches[i] == watch)
			feed->is_partial[i] = event->more;
	for (size_t i = 0; i < event->change_count; i++)
		if (strcmp(event->changes[i].path, MEMBER_CHANGES_PATH) == 0)
			read_member_changes(feed, event->changes[i].revision);
		else if (catalog_builder_apply(feed->builder, &event->changes[i]))
			fetch_brake(feed, &event->changes[i]);
	send_fetches(feed);
}

static void
on_caught_up(void *context, int error, uint64_t revision)
{
	struct catalog_feed *feed = context;

	(void)revision;
	fail(feed, error);
	feed->is_loaded = error == SYNOD_OK;
}

static void
start_watches(struct catalog_feed *feed)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.from = feed->oldest + 1,
		.with_data = true,
		.allow_stale = true,
		.on_event = on_event,
		.context = feed,
	};

	feed->is_watching = true;
	for (size_t i = 0; i < WATCH_COUNT; i++)
		fail(feed,
		     synod_watch_open(feed->synod, watched_paths[i], &options, &feed->watches[i]));
	read_member_changes(feed, feed->newest);
	catalog_feed_sync(feed, feed->newest, on_caught_up, feed);
}

/* ---- listings ---- */

static struct fetch *
enqueue(struct catalog_feed *feed, const char *path)
{
	size_t size = strlen(path) + 1;
	struct fetch *fetch = check_malloc(sizeof *fetch + size);

	fetch->feed = feed;
	memcpy(fetch->path, path, size);
	STAILQ_INSERT_TAIL(&feed->queue, fetch, link);
	return fetch;
}

static void
add_listing(struct catalog_feed *feed, const char *parent, const struct synod_result *result)
{
	char path[PATH_SIZE_MAX + 1];

	catalog_builder_add_stat(feed->builder, parent, &result->node.stat);
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		snprintf(path, sizeof path, "%s/%s", parent, child->path);
		catalog_builder_add(feed->builder, path, child);
		if (child->stat.children > 0 && catalog_builder_needs_children(path))
			enqueue(feed, path);
	}
}

static void
take_result(struct catalog_feed *feed, const char *path, const struct synod_result *result)
{
	if (feed->is_watching) {
		if (result->error == SYNOD_OK)
			catalog_builder_set_brake(feed->builder, path, &result->node.stat);
		return;
	}
	if (result->revision < feed->oldest)
		feed->oldest = result->revision;
	if (result->revision > feed->newest)
		feed->newest = result->revision;
	if (result->error == SYNOD_OK)
		add_listing(feed, path, result);
}

static void
on_fetched(void *context, const struct synod_result *result)
{
	struct fetch *fetch = context;
	struct catalog_feed *feed = fetch->feed;

	feed->in_flight--;
	if (feed->awaited == fetch)
		feed->awaited = NULL;
	if (result->error != SYNOD_NOT_FOUND)
		fail(feed, result->error);
	if (feed->error == SYNOD_OK) {
		take_result(feed, fetch->path, result);
		send_fetches(feed);
	}
	if (feed->error == SYNOD_OK && feed->in_flight == 0 && !feed->is_watching)
		start_watches(feed);
	free(fetch);
	release(feed);
}

static void
send_fetches(struct catalog_feed *feed)
{
	while (feed->error == SYNOD_OK && feed->in_flight < IN_FLIGHT_MAX &&
	       !STAILQ_EMPTY(&feed->queue)) {
		struct fetch *fetch = STAILQ_FIRST(&feed->queue);
		const struct synod_read_options options = {
			.call = {.done = on_fetched, .context = fetch},
			.consistency = SYNOD_LOCAL,
			.with_stat = true,
			.with_data = true,
		};

		fail(feed, (feed->is_watching ? synod_stat : synod_list)(feed->synod, fetch->path,
		                                                         &options, NULL));
		if (feed->error != SYNOD_OK)
			return;
		STAILQ_REMOVE_HEAD(&feed->queue, link);
		feed->in_flight++;
		feed->references++;
	}
}

/* ---- members ---- */

/* After an error the previous list stays, until the next request. */
static void
on_members(void *context, const struct synod_result *result)
{
	struct catalog_feed *feed = context;
	struct catalog_members *members = NULL;

	feed->is_asking_members = false;
	feed->has_asked_members = true;
	if (feed->error == SYNOD_OK && result->error == SYNOD_OK)
		members = catalog_members_decode(
			(struct slice){result->node.data, result->node.size});
	if (members != NULL)
		catalog_builder_set_members(feed->builder, members);
	release(feed);
}

void
catalog_feed_ask_members(struct catalog_feed *feed)
{
	const struct synod_read_options options = {.call = {.done = on_members, .context = feed}};

	if (feed->error != SYNOD_OK || feed->is_asking_members)
		return;
	fail(feed, handle_call(feed->synod, OP_MEMBERS, "/", NULL, 0, &options, NULL));
	feed->is_asking_members = feed->error == SYNOD_OK;
	feed->references += feed->is_asking_members;
}

const char *
catalog_feed_member_changes(const struct catalog_feed *feed)
{
	return feed->member_changes;
}

/* ---- the feed ---- */

struct catalog_feed *
catalog_feed_open(struct synod *synod)
{
	struct catalog_feed *feed = check_malloc(sizeof *feed);

	*feed = (struct catalog_feed){
		.synod = synod,
		.builder = catalog_builder_new(),
		.references = 1,
		.oldest = UINT64_MAX,
	};
	STAILQ_INIT(&feed->queue);
	catalog_feed_ask_members(feed);
	enqueue(feed, SERVICES_PATH);
	enqueue(feed, ACCESS_PATH);
	send_fetches(feed);
	return feed;
}

void
catalog_feed_close(struct catalog_feed *feed)
{
	struct fetch *fetch;

	if (feed == NULL)
		return;
	fail(feed, SYNOD_CLOSED);
	for (size_t i = 0; i < WATCH_COUNT; i++)
		synod_watch_close(feed->watches[i]);
	while ((fetch = STAILQ_FIRST(&feed->queue)) != NULL) {
		STAILQ_REMOVE_HEAD(&feed->queue, link);
		free(fetch);
	}
	catalog_builder_free(feed->builder);
	feed->builder = NULL;
	release(feed);
}

int
catalog_feed_error(const struct catalog_feed *feed)
{
	return feed->error;
}

bool
catalog_feed_is_loaded(const struct catalog_feed *feed)
{
	return feed->error == SYNOD_OK && feed->is_loaded && feed->has_asked_members &&
	       feed->has_read_member_changes;
}

struct catalog_builder *
catalog_feed_builder(struct catalog_feed *feed)
{
	for (size_t i = 0; i < WATCH_COUNT; i++)
		if (feed->is_partial[i])
			return NULL;
	if (feed->awaited != NULL)
		return NULL;
	feed->has_waited = false;
	if (!catalog_feed_is_loaded(feed))
		return NULL;
	catalog_builder_touch_members(feed->builder, feed->members_revision);
	return feed->builder;
}
