/* Waiting until a resolver has heard enough: each thread with a monitor and a hook of its own. */
#include <limits.h>

#include "client/discovery/resolver.h"

struct waiting {
	LIST_ENTRY(waiting) link; /* under the resolver's monitor */
	size_t count;
	struct monitor monitor; /* over what follows */
	bool is_over;
	bool is_gone; /* the hook */
	int error;
};

static void
settle(struct waiting *waiting, int error)
{
	monitor_lock(&waiting->monitor);
	if (!waiting->is_over)
		waiting->error = error;
	waiting->is_over = true;
	monitor_signal(&waiting->monitor);
	monitor_unlock(&waiting->monitor);
}

/* Held: the resolver. */
static bool
is_met(const struct synod_resolver *resolver, size_t count)
{
	return resolver->has_heard && resolver->catalog.chosen_count >= count;
}

void
resolver_wake(struct synod_resolver *resolver, int error)
{
	struct waiting *waiting;

	LIST_FOREACH(waiting, &resolver->waiting, link)
	{
		/* It does not see through the list that it was filled in before. */
		if (error != SYNOD_OK || is_met(resolver, waiting->count))
			settle(waiting, error);
	}
}

/* ---- the hook ---- */

static void
on_time(void *context)
{
	settle(context, SYNOD_TIMEOUT);
}

static void
on_gone(void *context)
{
	struct waiting *waiting = context;

	monitor_lock(&waiting->monitor);
	waiting->is_gone = true;
	monitor_signal(&waiting->monitor);
	monitor_unlock(&waiting->monitor);
}

/* ---- waiting ---- */

static bool
is_over(const void *context)
{
	const struct waiting *waiting = context;

	return waiting->is_over;
}

/* The hook is there. */
static void
await(struct waiting *waiting, struct synod_hook *hook)
{
	int error = monitor_await(&waiting->monitor, is_over, waiting);

	if (error != SYNOD_OK)
		settle(waiting, error);
	synod_hook_remove(hook);
	monitor_lock(&waiting->monitor);
	while (!waiting->is_gone)
		monitor_wait(&waiting->monitor);
	monitor_unlock(&waiting->monitor);
}

/* Unless it is so already, take a place among those that wait. */
static int
enlist(struct synod_resolver *resolver, struct waiting *waiting, unsigned timeout_ms,
       bool *is_enlisted)
{
	int error = SYNOD_OK;

	monitor_lock(&resolver->monitor);
	waiting->is_over = true;
	if (resolver->error == SYNOD_DENIED)
		error = SYNOD_DENIED;
	else if (is_met(resolver, waiting->count))
		error = SYNOD_OK;
	else if (resolver->is_closed || resolver->is_orphan)
		error = SYNOD_CLOSED;
	else if (timeout_ms == 0)
		error = SYNOD_TIMEOUT;
	else
		waiting->is_over = false;
	*is_enlisted = !waiting->is_over;
	if (*is_enlisted) {
		LIST_INSERT_HEAD(&resolver->waiting, waiting, link);
		resolver->monitor.references++;
	}
	monitor_unlock(&resolver->monitor);
	return error;
}

static void
leave(struct synod_resolver *resolver, struct waiting *waiting)
{
	monitor_lock(&resolver->monitor);
	LIST_REMOVE(waiting, link);
	monitor_unlock(&resolver->monitor);
	resolver_unrefer(resolver);
}

static int
wait_for(struct synod_resolver *resolver, struct waiting *waiting, unsigned timeout_ms)
{
	const struct synod_hook_options options = {
		.on_time = on_time, .on_gone = on_gone, .context = waiting};
	struct synod_hook *hook;
	bool is_enlisted; /* not waiting->is_over, which another thread may set at once */
	int error = enlist(resolver, waiting, timeout_ms, &is_enlisted);

	if (!is_enlisted)
		return error;
	error = synod_hook_add(resolver->synod, &options, &hook);
	if (error == SYNOD_OK) {
		synod_hook_after(hook, timeout_ms);
		await(waiting, hook);
		error = waiting->error;
	}
	leave(resolver, waiting);
	return error;
}

int
synod_resolver_wait(struct synod_resolver *resolver, size_t count, unsigned timeout_ms)
{
	struct waiting waiting = {.count = count};
	struct synod *synod;
	int error;

	if (resolver == NULL || synod_in_callback())
		return SYNOD_BAD_ARGUMENT;
	synod = resolver->synod;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = monitor_init(&waiting.monitor, synod);
	if (error == SYNOD_OK) {
		error = wait_for(resolver, &waiting, timeout_ms);
		monitor_fini(&waiting.monitor);
	}
	synod_leave(synod);
	return error;
}
