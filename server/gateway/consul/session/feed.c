/* Lists the sessions once, and then reads their history whenever their parent shows a change. */
#include "server/gateway/consul/session/feed.h"

#include <string.h>

#include "server/gateway/consul/session/session.h"

typedef int read_call(struct synod *synod, const char *path,
                      const struct synod_read_options *options, struct synod_result **result);

static void
finish(struct session_feed *feed, int error)
{
	feed->is_polling = false;
	if (error != SYNOD_OK)
		feed->on_error(feed->context, error);
}

static void
start(struct session_feed *feed, read_call *read, struct synod_read_options options)
{
	int error;

	options.call.context = feed;
	options.consistency = SYNOD_LOCAL;
	error = read(feed->synod, SESSIONS_PATH, &options, NULL);
	if (error != SYNOD_OK)
		finish(feed, error);
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct session_feed *feed = context;

	if (result->error == SYNOD_OK) {
		feed->on_reset(feed->context);
		feed->created = result->node.stat.created;
		feed->revision = result->revision;
	}
	for (size_t i = 0; result->error == SYNOD_OK && i < result->child_count; i++)
		feed->on_session(feed->context, consul_session_lease(result->children[i].path),
		                 &result->children[i]);
	finish(feed, result->error != SYNOD_NOT_FOUND ? result->error : SYNOD_OK);
}

static void
list(struct session_feed *feed)
{
	start(feed, synod_list,
	      (struct synod_read_options){
		      .call.done = on_listed, .with_stat = true, .with_data = true});
}

static void
report(struct session_feed *feed, const struct synod_change *change)
{
	const struct synod_node node = {
		.path = change->path,
		.data = change->data,
		.size = change->size,
		.stat = {.owner = change->owner, .modified = change->revision},
	};
	uint64_t lease = 0;

	if (strlen(change->path) > sizeof SESSIONS_PATH)
		lease = consul_session_lease(change->path + sizeof SESSIONS_PATH);
	if (lease != 0)
		feed->on_session(feed->context, lease,
		                 change->kind != SYNOD_DELETED ? &node : NULL);
}

static void
on_history(void *context, const struct synod_result *result)
{
	struct session_feed *feed = context;

	if (result->error == SYNOD_COMPACTED) {
		list(feed);
		return;
	}
	for (size_t i = 0; result->error == SYNOD_OK && i < result->change_count; i++)
		report(feed, &result->changes[i]);
	if (result->error == SYNOD_OK && result->revision > feed->revision)
		feed->revision = result->revision;
	finish(feed, result->error);
}

static void
on_parent(void *context, const struct synod_result *result)
{
	struct session_feed *feed = context;

	if (result->error == SYNOD_NOT_FOUND) {
		feed->on_reset(feed->context);
		feed->created = 0;
		finish(feed, SYNOD_OK);
	} else if (result->error != SYNOD_OK) {
		finish(feed, result->error);
	} else if (result->node.stat.created != feed->created) {
		list(feed);
	} else if (result->node.stat.children_modified > feed->revision) {
		start(feed, synod_log,
		      (struct synod_read_options){.call.done = on_history,
		                                  .recursive = true,
		                                  .with_data = true,
		                                  .from = feed->revision + 1});
	} else {
		if (result->revision > feed->revision)
			feed->revision = result->revision;
		finish(feed, SYNOD_OK);
	}
}

bool
session_feed_poll(struct session_feed *feed, struct synod *synod)
{
	if (feed->is_polling)
		return false;
	feed->synod = synod;
	feed->is_polling = true;
	start(feed, synod_stat, (struct synod_read_options){.call.done = on_parent});
	return true;
}
