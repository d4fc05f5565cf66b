/* Waiting until a resolver has enough instances: with a callback, or in a blocked thread. */
#include <limits.h>

#include "client/discovery/resolver.h"

/* Held: the resolver. */
static bool
is_met(const struct synod_resolver *resolver, size_t count)
{
	return resolver->has_heard && resolver->catalog.chosen_count >= count;
}

void
resolver_wake(struct synod_resolver *resolver, int error)
{
	struct resolver_waiter *waiter;

	LIST_FOREACH(waiter, &resolver->waiting, link)
	{
		if (waiter->is_pending && (error != SYNOD_OK || is_met(resolver, waiter->count))) {
			waiter->is_pending = false;
			waiter->done(waiter->context, error);
		}
	}
}

int
resolver_wait_begin(struct synod_resolver *resolver, struct resolver_waiter *waiter)
{
	int error = SYNOD_TIMEOUT;

	if (picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
	monitor_lock(&resolver->monitor);
	if (resolver->error == SYNOD_DENIED)
		error = SYNOD_DENIED;
	else if (is_met(resolver, waiter->count))
		error = SYNOD_OK;
	else if (resolver->is_closed || resolver->is_orphan)
		error = SYNOD_CLOSED;
	if (error == SYNOD_TIMEOUT) {
		waiter->is_pending = true;
		LIST_INSERT_HEAD(&resolver->waiting, waiter, link);
		resolver->monitor.references++;
	}
	monitor_unlock(&resolver->monitor);
	return error;
}

void
resolver_wait_end(struct synod_resolver *resolver, struct resolver_waiter *waiter)
{
	if (picker_is_inherited(resolver->picker))
		return;
	monitor_lock(&resolver->monitor);
	LIST_REMOVE(waiter, link);
	monitor_unlock(&resolver->monitor);
	resolver_unrefer(resolver);
}

/* ---- a blocked thread, with a monitor and a hook of its own ---- */

struct waiting {
	size_t count;
	struct monitor monitor; /* over what follows */
	bool is_over;
	bool is_gone; /* the hook */
	int error;
};

static void
settle(void *context, int error)
{
	struct waiting *waiting = context;

	monitor_lock(&waiting->monitor);
	if (!waiting->is_over)
		waiting->error = error;
	waiting->is_over = true;
	monitor_signal(&waiting->monitor);
	monitor_unlock(&waiting->monitor);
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

static int
wait_for(struct synod_resolver *resolver, struct waiting *waiting, unsigned timeout_ms)
{
	const struct synod_hook_options options = {
		.on_time = on_time, .on_gone = on_gone, .context = waiting};
	struct synod_hook *hook;
	struct resolver_waiter waiter = {
		.count = waiting->count, .done = settle, .context = waiting};
	int error = resolver_wait_begin(resolver, &waiter);

	if (error != SYNOD_TIMEOUT)
		return error;
	if (timeout_ms > 0)
		error = synod_hook_add(resolver->synod, &options, &hook);
	if (error == SYNOD_OK) {
		synod_hook_after(hook, timeout_ms);
		await(waiting, hook);
		error = waiting->error;
	}
	resolver_wait_end(resolver, &waiter);
	return error;
}

int
synod_resolver_wait(struct synod_resolver *resolver, size_t count, unsigned timeout_ms)
{
	struct waiting waiting = {.count = count};
	struct synod *synod;
	int error;

	if (resolver != NULL && picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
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
