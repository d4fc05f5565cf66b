/* GET /v1/locks: lists locks with their holders and waiters. */
#include <stdlib.h>
#include <string.h>

#include "client/json/consul_lock.h"
#include "client/json/node.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/lock_read.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define LOCKS_MAX    10000 /* per response */
#define LISTING_MAX  1000
#define LISTINGS_MAX 4 /* in flight */

/* ---- all locks ---- */

/* A node that is a lock or may have locks below it. */
struct scan_node {
	struct lock_scan *scan;
	struct scan_node *next;
	struct synod_stat stat;
	bool is_lock; /* to be read as a lock; else its children are searched */
	char *after;  /* the last child seen, or NULL */
	char path[];
};

struct lock {
	char *path;
	struct buffer text;
};

struct lock_scan {
	struct exchange *exchange;
	struct scan_node *pending; /* stack of nodes to visit */
	unsigned in_flight;        /* listings */
	struct failure failure;
	struct held_keys held_keys;
	bool has_held_keys; /* their search, which comes first, is complete */
	struct lock *locks;
	size_t count, capacity;
};

static void scan_continue(struct lock_scan *scan);
static void scan_start(struct lock_scan *scan);

static void
free_node(struct scan_node *node)
{
	free(node->after);
	free(node);
}

static void
push_node(struct lock_scan *scan, const char *path, const struct synod_stat *stat, bool is_lock)
{
	size_t size = strlen(path) + 1;
	struct scan_node *node = check_malloc(sizeof *node + size);

	*node = (struct scan_node){
		.scan = scan, .next = scan->pending, .stat = *stat, .is_lock = is_lock};
	memcpy(node->path, path, size);
	scan->pending = node;
}

/* A held key can also have locks below it. */
static void
consider(struct lock_scan *scan, const char *path, const struct synod_stat *stat,
         bool needs_listing)
{
	if (stat->kind == SYNOD_LOCK || held_keys_has(&scan->held_keys, path))
		push_node(scan, path, stat, true);
	if (stat->kind != SYNOD_LOCK && needs_listing)
		push_node(scan, path, stat, false);
}

static int
compare_locks(const void *left, const void *right)
{
	return path_compare(((const struct lock *)left)->path, ((const struct lock *)right)->path);
}

static void
respond(struct lock_scan *scan)
{
	struct json_writer json = {0};

	if (scan->count > 0)
		qsort(scan->locks, scan->count, sizeof *scan->locks, compare_locks);
	json_open(&json, NULL, '[');
	for (size_t i = 0; i < scan->count; i++)
		json_raw(&json, NULL, buffer_slice(&scan->locks[i].text));
	json_close(&json, ']');
	exchange_answer_json(scan->exchange, 200, &json);
}

static void
scan_finish(struct lock_scan *scan)
{
	if (scan->failure.error != SYNOD_OK)
		exchange_fail(scan->exchange, scan->failure.error, scan->failure.why);
	else
		respond(scan);
	while (scan->pending != NULL) {
		struct scan_node *node = scan->pending;

		scan->pending = node->next;
		free_node(node);
	}
	for (size_t i = 0; i < scan->count; i++) {
		free(scan->locks[i].path);
		buffer_fini(&scan->locks[i].text);
	}
	held_keys_fini(&scan->held_keys);
	free(scan->locks);
	free(scan);
}

/* A node that an ACL protects is left out, like a subtree that access rules hide. */
static void
note_failure(const struct scan_node *node, int error, const char *why)
{
	if (error == SYNOD_NOT_FOUND || error == SYNOD_NOT_A_LOCK ||
	    (error == SYNOD_DENIED && (node->stat.acl_summary & SYNOD_ACL_READ) != 0) ||
	    (!node->scan->has_held_keys && consul_lock_is_absent(error)))
		return;
	failure_set(&node->scan->failure, error, why);
}

static void
on_lock(void *context, const struct synod_result *result, struct json_writer *json)
{
	struct scan_node *node = context;
	struct lock_scan *scan = node->scan;

	scan->in_flight--;
	note_failure(node, result->error, result->message);
	if (result->error == SYNOD_OK) {
		ARRAY_RESERVE(scan->locks, scan->capacity, scan->count + 1);
		scan->locks[scan->count++] = (struct lock){check_strdup(node->path), json->text};
	}
	free_node(node);
	scan_continue(scan);
}

/* The scan is depth-first, which keeps the stack small. */
static void
push_children(struct lock_scan *scan, struct scan_node *node, const struct synod_result *result)
{
	if (result->more) {
		free(node->after);
		node->after = check_strdup(result->children[result->child_count - 1].path);
		node->next = scan->pending;
		scan->pending = node;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];
		struct kv_text path;

		kv_text_set(&path, slice_of(node->path));
		kv_text_join(&path, slice_of(child->path));
		if (!scan->has_held_keys && held_keys_visit(&scan->held_keys, node->path, child))
			push_node(scan, path.bytes, &child->stat, false);
		else if (scan->has_held_keys && strcmp(path.bytes, KV_METADATA_PATH) != 0)
			consider(scan, path.bytes, &child->stat,
			         stat_may_have_children(&child->stat));
	}
}

static void
on_listing(void *context, const struct synod_result *result)
{
	struct scan_node *node = context;
	struct lock_scan *scan = node->scan;

	scan->in_flight--;
	note_failure(node, result->error, result->message);
	if (result->error == SYNOD_OK)
		push_children(scan, node, result);
	if (!result->more)
		free_node(node);
	scan_continue(scan);
}

static int
visit(struct lock_scan *scan, struct scan_node *node)
{
	struct synod *synod = exchange_synod(scan->exchange);
	const struct synod_read_options options = {
		.call = {.done = on_listing, .context = node},
		.consistency = SYNOD_LOCAL,
		.with_stat = true,
		.after = node->after,
		.limit = LISTING_MAX,
	};

	if (node->is_lock)
		return lock_read(synod, node->path,
		                 &(struct synod_read_options){.consistency = SYNOD_LOCAL},
		                 held_keys_has(&scan->held_keys, node->path), on_lock, node);
	return synod != NULL ? synod_list(synod, node->path, &options, NULL) : SYNOD_NO_MEMORY;
}

static void
scan_continue(struct lock_scan *scan)
{
	if (scan->count > LOCKS_MAX || scan->held_keys.count > LOCKS_MAX)
		failure_set(&scan->failure, SYNOD_LIMIT, "cannot list more than 10,000 locks");
	while (scan->failure.error == SYNOD_OK && scan->pending != NULL &&
	       scan->in_flight < LISTINGS_MAX) {
		struct scan_node *node = scan->pending;
		int error;

		scan->pending = node->next;
		error = visit(scan, node);
		note_failure(node, error, NULL);
		if (error == SYNOD_OK)
			scan->in_flight++;
		else
			free_node(node);
	}
	if (scan->in_flight > 0)
		return;
	if (scan->has_held_keys || scan->failure.error != SYNOD_OK)
		scan_finish(scan);
	else
		scan_start(scan);
}

/* The scan ends when the listings in flight have completed. */
static void
on_gone(struct exchange *exchange)
{
	struct lock_scan *scan = exchange->work;

	failure_set(&scan->failure, SYNOD_CANCELLED, NULL);
}

static const char *
start_of(const struct exchange *exchange)
{
	const char *below = exchange_parameter(exchange, "below");

	return below != NULL ? below : "/";
}

/* The scan may start at a lock. */
static void
on_start(void *context, const struct synod_result *result)
{
	struct lock_scan *scan = context;
	struct synod_stat stat = result->node.stat;

	stat.acl_summary = 0; /* a refusal to list this node is an error */
	scan->in_flight--;
	if (result->error == SYNOD_OK)
		consider(scan, start_of(scan->exchange), &stat, true);
	else if (result->error != SYNOD_NOT_FOUND)
		failure_set(&scan->failure, result->error, result->message);
	scan_continue(scan);
}

static void
scan_start(struct lock_scan *scan)
{
	struct synod *synod = exchange_synod(scan->exchange);
	const struct synod_read_options options = {.call = {.done = on_start, .context = scan},
	                                           .consistency = SYNOD_LOCAL};
	const char *path = start_of(scan->exchange), *why = NULL;
	int error = path_check(slice_of(path), &why);

	if (error == SYNOD_OK)
		error = synod != NULL ? synod_stat(synod, path, &options, NULL) : SYNOD_NO_MEMORY;
	scan->has_held_keys = true;
	failure_set(&scan->failure, error, why);
	if (error == SYNOD_OK)
		scan->in_flight++;
	else
		scan_finish(scan);
}

/* The size of the tree is not known in advance, so the scan runs on a worker. */
void
locks_get(struct exchange *exchange)
{
	struct lock_scan *scan;
	struct kv_text metadata;

	if (exchange->job == NULL) {
		worker_submit(exchange, locks_get);
		return;
	}
	scan = check_calloc(1, sizeof *scan);
	scan->exchange = exchange;
	exchange->work = scan;
	exchange->on_gone = on_gone;
	if (path_check(slice_of(start_of(exchange)), NULL) == SYNOD_OK) {
		kv_metadata_of(slice_of(start_of(exchange)), &metadata);
		push_node(scan, metadata.bytes, &(struct synod_stat){0}, false);
	}
	scan_continue(scan);
}

/* ---- one lock ---- */

static void
on_single_lock(void *context, const struct synod_result *result, struct json_writer *json)
{
	struct exchange *exchange = context;

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	exchange_field_number(exchange, "Synod-Revision", result->revision);
	exchange_answer_json(exchange, 200, json);
}

void
lock_get(struct exchange *exchange)
{
	struct synod_read_options options = {0};
	int error;

	if (!request_read_options(exchange, &options))
		return;
	error = lock_read(exchange_synod(exchange), request_path(exchange), &options, true,
	                  on_single_lock, exchange);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
