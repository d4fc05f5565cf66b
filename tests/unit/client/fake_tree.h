/*
 * The public interface as the tree cache uses it, over a model of an ensemble that remembers the
 * state of every revision.  The test decides when events and results are delivered.  The fake keeps
 * the library's promise that an event precedes every result that reflects it.
 *
 * It defines functions of synod.h, so it is included by the one file of a test program.
 */
#ifndef TESTS_UNIT_CLIENT_FAKE_TREE_H
#define TESTS_UNIT_CLIENT_FAKE_TREE_H

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/synod.h"
#include "tests/support/random.h"

/* A complete tree: the children of node I are FAN * I + 1 and following. */
#define FAN           10
#define PATHS         111
#define REVISIONS_MAX 512
#define CHANGES_MAX   16384
#define HOOKS_MAX     8
#define READS_MAX     64

/* A node that the user may read but not watch.  It is not in the model, so no cache may show it. */
#define UNWATCHED "/t/unwatched"

struct model_node {
	uint64_t created; /* 0: it does not exist */
	uint64_t modified;
	uint64_t version;
	uint64_t owner;
	char data[12]; /* "": absent */
};

struct synod {
	int fd;
};

struct synod_hook {
	struct synod_hook_options options;
	unsigned delay_ms;
	bool is_used;
	bool is_removed;
};

struct synod_watch {
	struct synod_watch_options options;
	bool is_open;
	bool owes_state;
	size_t next; /* index of the next change */
};

struct fake_read {
	struct synod_read_options options;
	unsigned node;
	char after[16];
	bool is_list;
	size_t access_count; /* not 0: a transaction that asks for permissions */
	size_t unwatched;    /* the index of UNWATCHED in it, plus 1; 0: none */
};

static struct {
	struct synod handle;
	struct random random;
	char paths[PATHS][32];
	struct model_node states[REVISIONS_MAX][PATHS];
	uint64_t revision;
	struct synod_change changes[CHANGES_MAX];
	char change_data[CHANGES_MAX][12];
	size_t change_count;
	struct synod_hook hooks[HOOKS_MAX];
	struct synod_watch watch;
	struct fake_read reads[READS_MAX];
	unsigned read_count;
	unsigned lists;           /* served */
	int refusal;              /* of watches */
	int problem;              /* of synod_problem() */
	bool is_too_large;        /* a watch cannot deliver a state */
	bool watches_all;         /* there is no UNWATCHED */
	bool is_unwatched_hidden; /* the user has since lost the read permission for UNWATCHED */
	unsigned unlistable;      /* readable nodes below an unreadable one */
	unsigned depth;           /* of callbacks */
} world;

static unsigned
draw(unsigned bound)
{
	return (unsigned)random_below(&world.random, bound);
}

static unsigned
parent_of(unsigned node)
{
	return (node - 1) / FAN;
}

static unsigned
index_of(const char *path)
{
	unsigned node = 0;

	while (node < PATHS && strcmp(world.paths[node], path) != 0)
		node++;
	assert_true(node < PATHS);
	return node;
}

static void
world_reset(uint64_t seed)
{
	/* In byte order.  Some sort between "a" and "a/". */
	static const char *const names[FAN] = {"a", "a b", "a-", "a.c", "a0",
	                                       "b", "c",   "d",  "e",   "\xc3\xa9"};
	int fd = world.handle.fd > 0 ? world.handle.fd : open("/dev/null", O_RDONLY | O_CLOEXEC);

	memset(&world, 0, sizeof world);
	world.handle.fd = fd;
	world.random = random_for(seed, 0);
	world.revision = 1;
	strcpy(world.paths[0], "/t");
	for (unsigned node = 1; node < PATHS; node++) {
		char parent[16];

		snprintf(parent, sizeof parent, "%.15s", world.paths[parent_of(node)]);
		snprintf(world.paths[node], sizeof world.paths[0], "%s/%s", parent,
		         names[(node - 1) % FAN]);
	}
}

/* ---- writes ---- */

static void
world_begin_revision(void)
{
	assert_true(++world.revision < REVISIONS_MAX);
	memcpy(world.states[world.revision], world.states[world.revision - 1],
	       sizeof world.states[0]);
}

static void
record_change(unsigned node, enum synod_change_kind kind)
{
	const struct model_node *model = &world.states[world.revision][node];
	char *data = world.change_data[world.change_count];

	assert_true(world.change_count < CHANGES_MAX);
	memcpy(data, model->data, sizeof model->data);
	world.changes[world.change_count++] = (struct synod_change){
		.revision = world.revision,
		.path = world.paths[node],
		.kind = kind,
		.version = model->version,
		.owner = model->owner,
		.data = data[0] != '\0' ? data : NULL,
		.size = strlen(data),
	};
}

static void
world_put(unsigned node, const char *data)
{
	struct model_node *state = world.states[world.revision], *model = &state[node];
	bool exists = model->created != 0;

	if (node > 0 && state[parent_of(node)].created == 0)
		world_put(parent_of(node), "");
	model->version += exists;
	model->created = exists ? model->created : world.revision;
	model->modified = world.revision;
	model->owner = draw(3);
	snprintf(model->data, sizeof model->data, "%s", data);
	record_change(node, exists ? SYNOD_MODIFIED : SYNOD_CREATED);
}

static void
world_delete(unsigned node)
{
	if (node >= PATHS || world.states[world.revision][node].created == 0)
		return;
	for (unsigned i = 1; i <= FAN; i++)
		world_delete(node * FAN + i);
	world.states[world.revision][node] = (struct model_node){0};
	record_change(node, SYNOD_DELETED);
}

static struct synod_node
show_node(uint64_t revision, unsigned node)
{
	const struct model_node *state = world.states[revision], *model = &state[node];
	struct synod_node shown = {
		.path = world.paths[node],
		.data = model->data[0] != '\0' ? model->data : NULL,
		.size = strlen(model->data),
		.stat = {.created = model->created,
	                 .modified = model->modified,
	                 .version = model->version,
	                 .owner = model->owner},
	};

	for (unsigned child = node * FAN + 1; child <= node * FAN + FAN && child < PATHS; child++)
		shown.stat.children += state[child].created != 0;
	return shown;
}

/* ---- events ---- */

static void
send_event(struct synod_event event)
{
	if (!world.watch.is_open)
		return;
	world.depth++;
	world.watch.options.on_event(world.watch.options.context, &world.watch, &event);
	world.depth--;
}

static void
world_end_watch(int error)
{
	send_event((struct synod_event){.kind = SYNOD_EVENT_END, .error = error, .message = "why"});
}

/* Send the present state in random parts.  IS_CUT: the connection is lost before its end. */
static void
world_send_state(bool is_cut)
{
	struct synod_event event = {.kind = SYNOD_EVENT_STATE, .revision = world.revision};
	struct synod_node nodes[PATHS + 1];

	if (world.refusal != SYNOD_OK || world.is_too_large) {
		world_end_watch(world.refusal != SYNOD_OK ? world.refusal
		                : world.watch.owes_state  ? SYNOD_TOO_LARGE
		                                          : SYNOD_COMPACTED);
		return;
	}
	event.nodes = nodes;
	if (!world.watches_all && world.states[world.revision][0].created != 0)
		nodes[event.node_count++] = (struct synod_node){.path = UNWATCHED};
	for (unsigned node = 0; node < PATHS; node++) {
		if (world.states[world.revision][node].created == 0)
			continue;
		nodes[event.node_count++] = show_node(world.revision, node);
		event.more = true;
		if (draw(8) == 0) {
			send_event(event);
			event.node_count = 0;
		}
	}
	world.watch.owes_state = is_cut;
	world.watch.next = world.change_count;
	event.more = false;
	if (is_cut)
		world_begin_revision();
	else
		send_event(event);
}

/* Send one event with at most LIMIT changes.  Returns false if there is nothing to send. */
static bool
world_send_changes(size_t limit)
{
	struct synod_watch *watch = &world.watch;
	size_t count = world.change_count - watch->next;
	struct synod_event event = {.kind = SYNOD_EVENT_CHANGES};

	if (!watch->is_open || (count == 0 && !watch->owes_state))
		return false;
	if (watch->owes_state) {
		world_send_state(false);
		return true;
	}
	event.changes = &world.changes[watch->next];
	event.change_count = count < limit ? count : limit;
	watch->next += event.change_count;
	event.revision = event.changes[event.change_count - 1].revision;
	event.more = watch->next < world.change_count &&
	             world.changes[watch->next].revision == event.revision;
	send_event(event);
	return true;
}

/* ---- results ---- */

static void
fill_listing(const struct fake_read *read, struct synod_result *result)
{
	for (unsigned i = 1; i <= FAN && read->node * FAN + i < PATHS; i++) {
		struct synod_node child = show_node(result->revision, read->node * FAN + i);

		child.path = strrchr(child.path, '/') + 1;
		if (child.stat.created == 0 || strcmp(child.path, read->after) <= 0)
			continue;
		result->more = result->child_count == read->options.limit;
		if (!result->more)
			result->children[result->child_count++] = child;
	}
	if (!world.watches_all && read->node == 0 && !result->more)
		result->children[result->child_count++] = (struct synod_node){.path = "unwatched"};
	world.lists++;
}

/* The results of more than 64 operations are too large. */
static void
fill_permissions(const struct fake_read *read, struct synod_result *result)
{
	static struct synod_result results[64];

	if (read->access_count > 64) {
		result->error = SYNOD_TOO_LARGE;
		return;
	}
	for (size_t i = 0; i < read->access_count; i++)
		results[i].permissions = SYNOD_MAY_READ | SYNOD_MAY_WATCH;
	if (read->unwatched != 0)
		results[read->unwatched - 1].permissions =
			world.is_unwatched_hidden ? 0 : SYNOD_MAY_READ;
	result->results = results;
	result->result_count = read->access_count;
}

/* Complete a random read, with ERROR unless that is SYNOD_OK.  MEANWHILE, if not NULL, runs between
 * the read and the delivery of its result. */
static void
world_serve(int error, void (*meanwhile)(void))
{
	struct synod_node children[FAN + 1];
	struct synod_result result = {.error = error, .children = children};
	struct fake_read read;
	unsigned index;

	if (world.read_count == 0)
		return;
	index = draw(world.read_count);
	read = world.reads[index];
	world.reads[index] = world.reads[--world.read_count];
	if (error == SYNOD_OK) {
		while (world_send_changes(1 + draw(8)))
			continue;
		result.revision = world.revision;
		result.node = show_node(world.revision, read.node);
		if (read.access_count > 0)
			fill_permissions(&read, &result);
		else if (result.node.stat.created == 0)
			result.error = SYNOD_NOT_FOUND;
		else if (read.is_list)
			fill_listing(&read, &result);
		result.descendants = !world.watches_all + world.unlistable;
		for (unsigned node = 1; node < PATHS; node++)
			result.descendants += world.states[world.revision][node].created != 0;
	}
	if (meanwhile != NULL)
		meanwhile();
	world.depth++;
	read.options.call.done(read.options.call.context, &result);
	world.depth--;
}

/* ---- hooks ---- */

/* End the hooks that were removed, and run the timers that are due within DELAY_MS. */
static void
world_pass(unsigned delay_ms)
{
	world.depth++;
	for (struct synod_hook *hook = world.hooks; hook < world.hooks + HOOKS_MAX; hook++) {
		if (hook->is_used && hook->is_removed) {
			hook->options.on_gone(hook->options.context);
			hook->is_used = false;
		} else if (hook->is_used && hook->delay_ms <= delay_ms) {
			hook->delay_ms = UINT_MAX;
			hook->options.on_time(hook->options.context);
		}
	}
	world.depth--;
}

static void
world_set_state(enum synod_state state)
{
	struct synod_hook *hook = &world.hooks[0];

	world.depth++;
	if (hook->is_used && !hook->is_removed)
		hook->options.on_state(hook->options.context, state, 0);
	world.depth--;
}

/* Deliver everything that needs no time to pass. */
static void
world_settle(void)
{
	for (unsigned idle = 0; idle < 3; idle++) {
		world_pass(0);
		while (world_send_changes(SIZE_MAX) || world.read_count > 0) {
			world_serve(SYNOD_OK, NULL);
			idle = 0;
		}
	}
}

/* As synod_close() does it. */
static void
world_close(void)
{
	struct synod_hook *end = world.hooks + HOOKS_MAX;

	for (struct synod_hook *hook = world.hooks; hook < end; hook++) {
		if (hook->is_used && !hook->is_removed && hook->options.on_close != NULL)
			hook->options.on_close(hook->options.context);
	}
	while (world.read_count > 0)
		world_serve(SYNOD_CLOSED, NULL);
	for (struct synod_hook *hook = world.hooks; hook < end; hook++)
		hook->is_removed = true;
	world_pass(0);
}

/* ---- the interface ---- */

static int
add_read(const char *path, const struct synod_read_options *options, bool is_list)
{
	struct fake_read *read = &world.reads[world.read_count++];

	assert_true(world.read_count < READS_MAX);
	assert_int_equal(options->consistency, SYNOD_LINEARIZABLE);
	*read = (struct fake_read){.options = *options, .node = index_of(path), .is_list = is_list};
	snprintf(read->after, sizeof read->after, "%s", options->after ? options->after : "");
	return SYNOD_OK;
}

#define FAKE_READ(name, is_list)                                                                   \
	int name(struct synod *synod, const char *path, const struct synod_read_options *options,  \
	         struct synod_result **result)                                                     \
	{                                                                                          \
		(void)synod;                                                                       \
		(void)result;                                                                      \
		return add_read(path, options, is_list);                                           \
	}

FAKE_READ(synod_get, false)
FAKE_READ(synod_stat, false)
FAKE_READ(synod_count, false)
FAKE_READ(synod_list, true)

int
synod_read_txn(struct synod *synod, const struct synod_transaction *transaction,
               const struct synod_read_options *options, struct synod_result **result)
{
	struct fake_read *read = &world.reads[world.read_count++];

	(void)synod;
	(void)result;
	assert_true(world.read_count < READS_MAX);
	assert_int_equal(options->consistency,
	                 world.watch.options.allow_stale != 0 ? SYNOD_LOCAL : SYNOD_LINEARIZABLE);
	*read = (struct fake_read){.options = *options, .access_count = transaction->then_count};
	for (size_t i = 0; i < transaction->then_count; i++) {
		assert_int_equal(transaction->then_operations[i].op, SYNOD_OP_ACCESS);
		if (strcmp(transaction->then_operations[i].path, UNWATCHED) == 0)
			read->unwatched = i + 1;
	}
	return SYNOD_OK;
}

int
synod_watch_open(struct synod *synod, const char *path, const struct synod_watch_options *options,
                 struct synod_watch **watch)
{
	(void)synod;
	assert_string_equal(path, "/t");
	assert_false(world.watch.is_open);
	world.watch = (struct synod_watch){*options, true, options->initial, world.change_count};
	*watch = &world.watch;
	return SYNOD_OK;
}

void
synod_watch_close(struct synod_watch *watch)
{
	if (watch != NULL)
		watch->is_open = false;
}

int
synod_hook_add(struct synod *synod, const struct synod_hook_options *options,
               struct synod_hook **hook)
{
	(void)synod;
	for (*hook = world.hooks; (*hook)->is_used; ++*hook)
		assert_true(*hook + 1 < world.hooks + HOOKS_MAX);
	**hook = (struct synod_hook){*options, UINT_MAX, true, false};
	return SYNOD_OK;
}

void
synod_hook_after(struct synod_hook *hook, unsigned delay_ms)
{
	assert_true(hook->is_used);
	hook->delay_ms = delay_ms;
}

void
synod_hook_remove(struct synod_hook *hook)
{
	assert_true(hook->is_used);
	hook->is_removed = true;
}

int
synod_problem(struct synod *synod, char *text, size_t size)
{
	(void)synod;
	snprintf(text, size, "%s", "");
	return world.problem;
}

bool
synod_in_callback(void)
{
	return world.depth > 0;
}

int
synod_enter(struct synod *synod)
{
	(void)synod;
	return world.depth == 0 ? SYNOD_OK : SYNOD_BAD_ARGUMENT;
}

void
synod_leave(struct synod *synod)
{
	(void)synod;
}

/* The descriptor is always readable, so a call that blocks keeps dispatching. */
int
synod_fd(struct synod *synod)
{
	return synod->fd;
}

int
synod_dispatch(struct synod *synod)
{
	(void)synod;
	world_settle();
	world_pass(1000);
	return SYNOD_OK;
}

#endif
