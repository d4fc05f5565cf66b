/* GET /v1/locks: lists locks with their holders and waiters. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/subtree_reader.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/rest.h"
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
	char *after; /* the last child seen, or NULL */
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
	struct lock *locks;
	size_t count, capacity;
};

static void scan_continue(struct lock_scan *scan);

static void
free_node(struct scan_node *node)
{
	free(node->after);
	free(node);
}

static void
push_node(struct lock_scan *scan, const char *parent, const char *name,
          const struct synod_stat *stat)
{
	size_t size = strlen(parent) + strlen(name) + 2;
	struct scan_node *node = check_malloc(sizeof *node + size);

	*node = (struct scan_node){.scan = scan, .next = scan->pending, .stat = *stat};
	snprintf(node->path, size, "%s/%s", parent[1] != '\0' ? parent : "", name);
	scan->pending = node;
}

/* Order paths component by component: a slash sorts before every character of a name. */
static int
compare_locks(const void *left, const void *right)
{
	const uint8_t *a = (const uint8_t *)((const struct lock *)left)->path;
	const uint8_t *b = (const uint8_t *)((const struct lock *)right)->path;

	while (*a == *b && *a != '\0') {
		a++;
		b++;
	}
	return (*a == '/' ? 1 : *a) - (*b == '/' ? 1 : *b);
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
	free(scan->locks);
	free(scan);
}

static void
add_lock(struct lock_scan *scan, const struct scan_node *node,
         const struct synod_result *contenders)
{
	struct json_writer json = {0};

	if (scan->count == LOCKS_MAX) {
		failure_set(&scan->failure, SYNOD_LIMIT, "cannot list more than 10,000 locks");
		return;
	}
	ARRAY_RESERVE(scan->locks, scan->capacity, scan->count + 1);
	json_lock(&json, node->path, &node->stat, contenders);
	scan->locks[scan->count++] = (struct lock){check_strdup(node->path), json.text};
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

		if (child->stat.kind == SYNOD_LOCK || subtree_may_have_children(&child->stat))
			push_node(scan, node->path, child->path, &child->stat);
	}
}

static void
on_listing(void *context, const struct synod_result *result)
{
	struct scan_node *node = context;
	struct lock_scan *scan = node->scan;
	bool is_lock = node->stat.kind == SYNOD_LOCK;
	/* Like a subtree that access rules hide. */
	bool is_hidden =
		result->error == SYNOD_DENIED && (node->stat.acl_summary & SYNOD_ACL_READ) != 0;

	scan->in_flight--;
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND && !is_hidden)
		failure_set(&scan->failure, result->error, result->message);
	else if (result->error == SYNOD_OK && is_lock)
		add_lock(scan, node, result);
	else if (result->error == SYNOD_OK)
		push_children(scan, node, result);
	if (is_lock || !result->more)
		free_node(node);
	scan_continue(scan);
}

static int
list_children(struct lock_scan *scan, struct scan_node *node)
{
	struct synod *synod = exchange_synod(scan->exchange);
	bool is_lock = node->stat.kind == SYNOD_LOCK;
	struct synod_read_options options = {
		.call = {.done = on_listing, .context = node},
		.consistency = SYNOD_LOCAL,
		.with_stat = true,
		.with_data = is_lock,
		.with_owner = is_lock,
		.after = node->after,
		.limit = is_lock ? 0 : LISTING_MAX,
	};

	return synod != NULL ? synod_list(synod, node->path, &options, NULL) : SYNOD_NO_MEMORY;
}

static void
scan_continue(struct lock_scan *scan)
{
	while (scan->failure.error == SYNOD_OK && scan->pending != NULL &&
	       scan->in_flight < LISTINGS_MAX) {
		struct scan_node *node = scan->pending;

		scan->pending = node->next;
		failure_set(&scan->failure, list_children(scan, node), NULL);
		if (scan->failure.error == SYNOD_OK)
			scan->in_flight++;
		else
			free_node(node);
	}
	if (scan->in_flight == 0)
		scan_finish(scan);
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
		push_node(scan, "/", start_of(scan->exchange) + 1, &stat);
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

	if (exchange->job == NULL) {
		worker_submit(exchange, locks_get);
		return;
	}
	scan = check_calloc(1, sizeof *scan);
	scan->exchange = exchange;
	exchange->work = scan;
	exchange->on_gone = on_gone;
	scan_start(scan);
}

/* ---- one lock ---- */

static void
on_contenders(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	const struct synod_stat *stat = &result->node.stat;
	struct json_writer json = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (stat->kind != SYNOD_LOCK) {
		exchange_fail(exchange, SYNOD_NOT_A_LOCK, NULL);
		return;
	}
	exchange_field_number(exchange, "Synod-Revision", result->revision);
	json_lock(&json, request_path(exchange), stat, result);
	exchange_answer_json(exchange, 200, &json);
}

void
lock_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_contenders, .context = exchange},
	                                     .with_stat = true,
	                                     .with_data = true,
	                                     .with_owner = true};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_list(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
