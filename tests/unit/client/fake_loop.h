/*
 * An event loop for fake_nodes.h, for tests of recipes that run in callbacks: deferred results, one
 * hook, and watches to which every revision is a change.  Include it after cmocka.h.
 */
#ifndef TESTS_UNIT_CLIENT_FAKE_LOOP_H
#define TESTS_UNIT_CLIENT_FAKE_LOOP_H

#include <sys/queue.h>
#include <unistd.h>

#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"
#include "tests/unit/client/fake_nodes.h"

struct synod_watch {
	LIST_ENTRY(synod_watch) link;
	struct synod_watch_options options;
	uint64_t delivered;
	bool is_of_queue; /* it gets only the turns that the test gives */
};

struct synod_hook {
	struct synod_hook_options options;
	unsigned delay_ms;
};

static struct {
	struct fake_result *first, *last; /* results to deliver */
	LIST_HEAD(, synod_watch) watches;
	unsigned watch_count;
	struct synod_hook hook;
	bool is_closed;
	void (*take)(struct fake_result *made); /* plays the member for TAKE and CLAIM */
} loop;

static void
loop_defer(struct fake_result *made)
{
	if (loop.is_closed) { /* the library would have refused the call */
		made->result.error = SYNOD_CLOSED;
		nodes_complete(made);
		return;
	}
	*(loop.first != NULL ? &loop.last->next : &loop.first) = made;
	loop.last = made;
}

static void
loop_reset(void)
{
	nodes_reset();
	nodes.defer = loop_defer;
	memset(&loop, 0, sizeof loop);
	loop.hook.delay_ms = UINT_MAX;
}

static void
loop_tell(struct synod_watch *watch, const struct synod_event *event)
{
	watch->options.on_event(watch->options.context, watch, event);
}

/* Sleep until the hook is due, and call it. */
static void
loop_fire_hook(void)
{
	assert_int_not_equal(loop.hook.delay_ms, UINT_MAX);
	if (loop.hook.delay_ms > 0)
		usleep((loop.hook.delay_ms + 1) * 1000);
	loop.hook.delay_ms = UINT_MAX;
	loop.hook.options.on_time(loop.hook.options.context);
}

/* Run one callback that is ready.  Returns false if there is none. */
static bool
loop_step(void)
{
	struct fake_result *made = loop.first;
	struct synod_watch *watch = LIST_FIRST(&loop.watches);

	if (made != NULL) {
		loop.first = made->next;
		nodes_complete(made);
	} else if (loop.hook.delay_ms == 0) {
		loop_fire_hook();
	} else if (watch != NULL && !watch->is_of_queue && watch->delivered < nodes.revision) {
		/* One revision at a time, so that a listing has shown some of them already. */
		loop_tell(watch, &(struct synod_event){.kind = SYNOD_EVENT_CHANGES,
		                                       .revision = ++watch->delivered});
	} else {
		return false;
	}
	return true;
}

static void
loop_settle(void)
{
	while (loop_step())
		continue;
}

static void
loop_close(void)
{
	const struct synod_hook_options *options = &loop.hook.options;

	if (loop.is_closed || options->on_gone == NULL)
		return;
	loop_settle();
	loop.is_closed = true;
	options->on_gone(options->context);
	options->on_free(options->context);
}

static int
loop_tear_down(void **state)
{
	(void)state;
	loop_close();
	return (int)loop.watch_count;
}

/* ---- outcomes of recipes ---- */

struct ending {
	unsigned count;
	int error;
	char data[64];
};

static void
record_ending(void *context, const struct synod_result *result)
{
	struct ending *ending = context;

	ending->count++;
	ending->error = result->error;
	if (result->node.data != NULL)
		snprintf(ending->data, sizeof ending->data, "%s", (const char *)result->node.data);
}

static struct synod_call
call_for(struct ending *ending, unsigned timeout_ms)
{
	*ending = (struct ending){0};
	return (struct synod_call){record_ending, ending, timeout_ms};
}

static void
assert_ended(const struct ending *ending, int error)
{
	assert_int_equal(ending->count, 1);
	assert_int_equal(ending->error, error);
}

/* ---- the library's interface ---- */

int
synod_dispatch(struct synod *synod)
{
	(void)synod;
	if (loop_step())
		return SYNOD_OK;
	nodes_begin("wait", "");
	if (!loop_step())
		loop_fire_hook();
	return SYNOD_OK;
}

int
synod_fd(struct synod *synod)
{
	(void)synod;
	return HANDLE_FD_LOCAL;
}

uint64_t
handle_random(struct synod *synod)
{
	(void)synod;
	return UINT64_MAX;
}

/* Counters are tested against real members. */
int
handle_add(struct synod *synod, const char *path, int64_t delta, const struct synod_call *call,
           struct synod_result **result)
{
	(void)synod;
	(void)path;
	(void)delta;
	(void)call;
	(void)result;
	return SYNOD_UNSUPPORTED;
}

int
handle_take(struct synod *synod, const char *path, const struct take_options *options,
            struct synod_result **result)
{
	struct fake_result *made = calloc(1, sizeof *made);
	int error = nodes_begin("take", path);

	(void)synod;
	if (error == SYNOD_OK)
		loop.take(made);
	return nodes_end(made, error, &options->call, result);
}

/* So are the ends of claims. */
int
handle_txn(struct synod *synod, const void *body, size_t size, const struct synod_call *how,
           struct synod_result **result)
{
	(void)synod;
	(void)body;
	(void)size;
	(void)how;
	(void)result;
	return SYNOD_UNSUPPORTED;
}

int
synod_stat(struct synod *synod, const char *path, const struct synod_read_options *options,
           struct synod_result **result)
{
	return synod_get(synod, path, options, result);
}

uint64_t
handle_turns(struct synod *synod)
{
	(void)synod;
	return 0;
}

void
handle_await_work(struct synod *synod, uint64_t turns)
{
	(void)synod;
	(void)turns;
}

void
handle_interrupt(struct synod *synod)
{
	(void)synod;
}

int
synod_hook_add(struct synod *synod, const struct synod_hook_options *options,
               struct synod_hook **hook)
{
	(void)synod;
	loop.hook.options = *options;
	*hook = &loop.hook;
	return SYNOD_OK;
}

void
synod_hook_after(struct synod_hook *hook, unsigned delay_ms)
{
	hook->delay_ms = delay_ms;
}

int
synod_watch_open(struct synod *synod, const char *path, const struct synod_watch_options *options,
                 struct synod_watch **watch)
{
	(void)synod;
	(void)path;
	*watch = calloc(1, sizeof **watch);
	(*watch)->options = *options;
	(*watch)->delivered = options->from - 1;
	LIST_INSERT_HEAD(&loop.watches, *watch, link);
	loop.watch_count++;
	return SYNOD_OK;
}

int
watch_open_queue(struct synod *synod, const char *path, const struct synod_watch_options *options,
                 struct synod_watch **watch)
{
	int error = synod_watch_open(synod, path, options, watch);

	(*watch)->is_of_queue = true;
	return error;
}

void
synod_watch_close(struct synod_watch *watch)
{
	if (watch == NULL)
		return;
	LIST_REMOVE(watch, link);
	loop.watch_count--;
	free(watch);
}

struct synod_result *
result_duplicate(const struct synod_result *result)
{
	struct fake_result *copy = calloc(1, sizeof *copy);

	copy->result.error = result->error;
	if (result->node.data == NULL)
		return &copy->result;
	snprintf(copy->path, sizeof copy->path, "%s", result->node.path);
	snprintf(copy->data, sizeof copy->data, "%s", (const char *)result->node.data);
	copy->result.node = (struct synod_node){
		.path = copy->path, .data = copy->data, .size = result->node.size};
	return &copy->result;
}

#endif
