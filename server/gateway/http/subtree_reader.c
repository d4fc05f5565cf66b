/* Reads a subtree through a watch, or through listings where watching is not permitted. */
#include "server/gateway/http/subtree_reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/node.h"
#include "server/gateway/http/api.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"

#define ATTEMPTS_MAX 10

struct subtree_reader {
	struct synod *synod;
	struct synod_watch *watch;
	synod_on_event *on_event; /* NULL: closed, and freed when the call in flight returns */
	void *context;
	char *path;
	bool with_data;
	bool is_limited; /* on the event loop: stop at INLINE_ITEMS_MAX nodes */

	/* The walk, breadth first. */
	bool is_in_flight;
	unsigned attempts;
	uint64_t revision;
	struct synod_node *nodes;
	size_t count, capacity;
	size_t listed; /* the children of so many nodes have been added */
	size_t size_bytes;
	bool has_top_data; /* a listing has only the data of the children */
};

static void start_walk(struct subtree_reader *reader);
static void continue_walk(struct subtree_reader *reader);

static void
clear_nodes(struct subtree_reader *reader)
{
	for (size_t i = 0; i < reader->count; i++) {
		free((char *)reader->nodes[i].path);
		free((void *)reader->nodes[i].data);
	}
	reader->count = reader->listed = reader->size_bytes = 0;
}

static void
reader_free(struct subtree_reader *reader)
{
	clear_nodes(reader);
	free(reader->nodes);
	free(reader->path);
	free(reader);
}

/* ---- the walk ---- */

/* The callback may close the reader, so every caller returns right after this. */
static void
report(struct subtree_reader *reader, const struct synod_event *event)
{
	reader->is_in_flight = true; /* keeps the nodes alive */
	reader->on_event(reader->context, NULL, event);
	reader->is_in_flight = false;
	if (reader->on_event == NULL)
		reader_free(reader);
}

static void
report_error(struct subtree_reader *reader, int error, const char *why)
{
	report(reader,
	       &(struct synod_event){.kind = SYNOD_EVENT_END, .error = error, .message = why});
}

static void
report_state(struct subtree_reader *reader, bool more)
{
	report(reader, &(struct synod_event){.kind = SYNOD_EVENT_STATE,
	                                     .revision = reader->revision,
	                                     .more = more,
	                                     .nodes = reader->nodes,
	                                     .node_count = reader->count});
}

static void
copy_data(struct subtree_reader *reader, struct synod_node *to, const struct synod_node *from)
{
	if (from->data == NULL)
		return;
	to->data = memcpy(check_malloc(from->size + 1), from->data, from->size + 1);
	to->size = from->size;
	reader->size_bytes += from->size;
}

static void
add_node(struct subtree_reader *reader, const char *path, const struct synod_node *node)
{
	struct synod_node *copy;

	ARRAY_RESERVE(reader->nodes, reader->capacity, reader->count + 1);
	copy = &reader->nodes[reader->count++];
	*copy = (struct synod_node){
		.path = check_strdup(path), .stat = node->stat, .has_stat = true};
	copy_data(reader, copy, node);
	reader->size_bytes += strlen(path);
}

static bool
is_newer(const struct synod_stat *stat, uint64_t revision)
{
	return stat->modified > revision || stat->children_modified > revision;
}

/* Return true if the walk goes on with RESULT.  Otherwise the reader may be gone. */
static bool
accept_result(struct subtree_reader *reader, const struct synod_result *result)
{
	bool has_changed = result->error == SYNOD_NOT_FOUND;

	reader->is_in_flight = false;
	if (reader->on_event == NULL) {
		reader_free(reader);
		return false;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		report_error(reader, result->error, result->message);
		return false;
	}
	if (reader->count == 0) { /* the first listing sets the revision */
		reader->revision = result->revision;
		if (result->error == SYNOD_NOT_FOUND)
			report_state(reader, false);
		return !has_changed;
	}
	has_changed = has_changed || is_newer(&result->node.stat, reader->revision);
	for (size_t i = 0; i < result->child_count && !has_changed; i++)
		has_changed = is_newer(&result->children[i].stat, reader->revision);
	if (has_changed)
		start_walk(reader);
	return !has_changed;
}

static void
on_top_data(void *context, const struct synod_result *result)
{
	struct subtree_reader *reader = context;

	if (!accept_result(reader, result))
		return;
	reader->has_top_data = true;
	copy_data(reader, &reader->nodes[0], &result->node);
	continue_walk(reader);
}

static void
on_listing(void *context, const struct synod_result *result)
{
	struct subtree_reader *reader = context;
	char path[PATH_SIZE_MAX + 2];
	const char *parent;

	if (!accept_result(reader, result))
		return;
	if (reader->count == 0)
		add_node(reader, reader->path, &result->node);
	parent = reader->nodes[reader->listed++].path;
	for (size_t i = 0; i < result->child_count; i++) {
		snprintf(path, sizeof path, "%s/%s", parent[1] != '\0' ? parent : "",
		         result->children[i].path);
		add_node(reader, path, &result->children[i]);
	}
	continue_walk(reader);
}

/* Ask for the children of PATH, or for its data. */
static void
request(struct subtree_reader *reader, const char *path, bool is_listing)
{
	const struct synod_read_options options = {
		.call = {.done = is_listing ? on_listing : on_top_data, .context = reader},
		.consistency = SYNOD_LOCAL,
		.with_stat = true,
		.with_data = is_listing && reader->with_data,
		.limit = is_listing && reader->is_limited ? INLINE_ITEMS_MAX + 1 : 0,
	};
	int error = (is_listing ? synod_list : synod_get)(reader->synod, path, &options, NULL);

	if (error == SYNOD_OK)
		reader->is_in_flight = true;
	else
		report_error(reader, error, NULL);
}

static void
continue_walk(struct subtree_reader *reader)
{
	const struct synod_node *top = &reader->nodes[0];

	while (reader->listed < reader->count &&
	       !stat_may_have_children(&reader->nodes[reader->listed].stat))
		reader->listed++;
	if (reader->is_limited && reader->count > INLINE_ITEMS_MAX)
		report_state(reader, true);
	else if (reader->size_bytes > WATCH_STATE_SIZE_MAX)
		report_error(reader, SYNOD_TOO_LARGE, "the subtree is larger than 16 MiB");
	else if (reader->with_data && top->stat.has_data && !reader->has_top_data)
		request(reader, reader->path, false);
	else if (reader->listed < reader->count)
		request(reader, reader->nodes[reader->listed].path, true);
	else
		report_state(reader, false);
}

static void
start_walk(struct subtree_reader *reader)
{
	clear_nodes(reader);
	reader->has_top_data = false;
	if (++reader->attempts <= ATTEMPTS_MAX)
		request(reader, reader->path, true);
	else
		report_error(
			reader, SYNOD_RETRY,
			"the subtree kept changing while it was read; with the watch permission "
			"it is read in one step");
}

/* ---- the watch ---- */

static void
on_watch_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct subtree_reader *reader = context;

	if (event->kind != SYNOD_EVENT_END ||
	    (event->error != SYNOD_DENIED && event->error != SYNOD_LIMIT)) {
		report(reader, event);
		return;
	}
	synod_watch_close(watch);
	reader->watch = NULL;
	start_walk(reader);
}

int
subtree_reader_open(struct exchange *exchange, const char *path, bool with_data,
                    synod_on_event *on_event, void *context, struct subtree_reader **result)
{
	struct subtree_reader *reader = check_malloc(sizeof *reader);
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.initial = true,
		.with_data = with_data,
		/* The caller's own read has established how fresh the state must be.  Such a watch
	         * needs no quorum, and does not count against the user's limit. */
		.allow_stale = 1,
		.on_event = on_watch_event,
		.context = reader,
	};
	int error;

	*reader = (struct subtree_reader){
		.synod = exchange->user->client.synod,
		.on_event = on_event,
		.context = context,
		.path = check_strdup(path),
		.with_data = with_data,
		.is_limited = exchange->job == NULL,
	};
	error = synod_watch_open(reader->synod, path, &options, &reader->watch);
	*result = error == SYNOD_OK ? reader : NULL;
	if (error != SYNOD_OK)
		reader_free(reader);
	return error;
}

void
subtree_reader_close(struct subtree_reader *reader)
{
	if (reader == NULL)
		return;
	synod_watch_close(reader->watch);
	reader->watch = NULL;
	reader->on_event = NULL;
	if (!reader->is_in_flight)
		reader_free(reader);
}
