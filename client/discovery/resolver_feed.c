/* The feed: events, listings and the service's stat, read into the catalogue. */
#include "client/discovery/resolver.h"

#include <stdlib.h>

#include "client/internal/recipe_support.h"

#define BEGIN_AGAIN_MS 1000

/* ---- the service's stat ---- */

/* Call with the monitor held. */
static bool
needs_confirmation(const struct synod_resolver *resolver)
{
	return resolver->is_catching_up && !resolver->is_suspended;
}

static void
on_stat(void *context, const struct synod_result *result)
{
	struct synod_resolver *resolver = context;
	struct brake_setting brake;
	bool is_news = false;
	bool is_known = result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND;
	bool is_overtaken; /* by a state, which says it too */
	bool again = false;

	monitor_lock(&resolver->monitor);
	is_overtaken = result->revision < resolver->state_revision;
	brake = resolver->catalog.brake;
	resolver->is_stat_asked = false;
	resolver->is_stat_wanted |= !is_known;
	if (is_known && !is_overtaken) {
		catalog_set_service(&resolver->catalog,
		                    result->error == SYNOD_OK ? &result->node.stat : NULL);
		is_news = brake.percent != resolver->catalog.brake.percent ||
		          brake.is_explicit != resolver->catalog.brake.is_explicit;
	}
	/* A part of a state or of a revision must not be published. */
	if (is_news && !resolver->is_in_state && resolver->catalog.update.changes == NULL)
		resolver_renew(resolver);
	if (is_known && resolver->is_stat_linearizable && needs_confirmation(resolver)) {
		resolver->is_catching_up = false;
		is_news |= resolver_set_stale(resolver, !resolver_is_following(resolver));
	}
	again = (resolver->is_stat_wanted || resolver->is_broken || needs_confirmation(resolver)) &&
	        !resolver->is_closed && !resolver->is_orphan;
	monitor_unlock(&resolver->monitor);
	if (again)
		synod_hook_after(resolver->hook, is_known ? 0 : BEGIN_AGAIN_MS);
	if (is_news)
		resolver_tell(resolver);
	resolver_unrefer(resolver);
}

/* One at a time: another change of the node asks again afterwards. */
void
resolver_feed_stat(struct synod_resolver *resolver)
{
	struct synod_read_options options = {
		.call = {.done = on_stat, .context = resolver},
		.consistency = SYNOD_AT_LEAST,
	};
	bool is_due;
	int error;

	monitor_lock(&resolver->monitor);
	is_due = (resolver->is_stat_wanted || needs_confirmation(resolver)) &&
	         !resolver->is_stat_asked && !resolver->is_closed && !resolver->is_orphan;
	if (is_due) {
		resolver->is_stat_linearizable = needs_confirmation(resolver);
		resolver->is_stat_wanted = false;
		resolver->is_stat_asked = true;
		resolver->monitor.references++;
	}
	if (resolver->is_stat_linearizable)
		options.consistency = SYNOD_LINEARIZABLE;
	else
		options.at_least = resolver->revision;
	monitor_unlock(&resolver->monitor);
	if (!is_due)
		return;
	error = synod_stat(resolver->synod, resolver->catalog.path, &options, NULL);
	if (error != SYNOD_OK)
		on_stat(resolver, &(struct synod_result){.error = error});
}

/* ---- the grace period after a restore ---- */

/* Call with the monitor held.  Return true if the state that has just arrived is in that period. */
static bool
is_in_grace(struct synod_resolver *resolver, uint64_t now_ms)
{
	unsigned changes = handle_ensemble_changes(resolver->synod);

	if (changes != resolver->ensemble_changes)
		resolver->grace_end_ms = now_ms + handle_session_timeout_ms(resolver->synod);
	else if (now_ms >= resolver->grace_end_ms)
		resolver->grace_end_ms = 0;
	resolver->ensemble_changes = changes;
	return resolver->grace_end_ms != 0;
}

/* Call without the monitor.  The delay is short because the feed's retries share the timer. */
static void
await_end_of_grace(struct synod_resolver *resolver)
{
	uint64_t now_ms = picker_now_ms(resolver->picker), left_ms;
	bool is_due;

	monitor_lock(&resolver->monitor);
	is_due = resolver->grace_end_ms != 0 && !resolver->is_broken && !resolver->is_closed &&
	         !resolver->is_orphan;
	left_ms = resolver->grace_end_ms > now_ms ? resolver->grace_end_ms - now_ms : 0;
	monitor_unlock(&resolver->monitor);
	if (is_due)
		synod_hook_after(resolver->hook,
		                 left_ms < BEGIN_AGAIN_MS ? (unsigned)left_ms : BEGIN_AGAIN_MS);
}

/* ---- events ---- */

/* Held, as all that read. */
static void
read_node(struct synod_resolver *resolver, const struct synod_node *node)
{
	struct catalog *catalog = &resolver->catalog;
	int error;

	if (catalog_is_service(catalog, node->path)) {
		catalog_set_service(catalog, &node->stat);
		return;
	}
	error = catalog_state_add(catalog, node->path + catalog->path_size + 1, node,
	                          picker_now_ms(resolver->picker));
	if (error != SYNOD_OK)
		resolver_break(resolver, error);
}

/* A whole state has been read. */
static void
end_state(struct synod_resolver *resolver, uint64_t revision)
{
	uint64_t now_ms = picker_now_ms(resolver->picker);

	resolver->is_in_state = false;
	resolver->has_heard = true;
	if (!is_in_grace(resolver, now_ms))
		catalog_state_end(&resolver->catalog, now_ms);
	resolver->revision = resolver->state_revision = revision;
	resolver->error = SYNOD_OK;
	resolver_renew(resolver);
	atomic_store(&resolver->is_denied, false);
}

/* Each of these returns whether there is something to tell. */
static bool
read_state(struct synod_resolver *resolver, const struct synod_event *event)
{
	if (!resolver->is_in_state || resolver->state_revision != event->revision) {
		catalog_state_begin(&resolver->catalog);
		catalog_set_service(&resolver->catalog, NULL); /* unless it is in the state */
	}
	resolver->is_in_state = true;
	resolver->state_revision = event->revision;
	for (size_t i = 0; i < event->node_count && !resolver->is_broken; i++)
		read_node(resolver, &event->nodes[i]);
	if (event->more || resolver->is_broken)
		return false;
	end_state(resolver, event->revision);
	return true;
}

static void
read_service_change(struct synod_resolver *resolver, const struct synod_change *change)
{
	resolver->is_stat_wanted = change->kind != SYNOD_DELETED;
	if (change->kind == SYNOD_DELETED)
		catalog_set_service(&resolver->catalog, NULL);
}

static bool
read_changes(struct synod_resolver *resolver, const struct synod_event *event)
{
	uint64_t now_ms = picker_now_ms(resolver->picker);

	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		int error = SYNOD_OK;

		if (catalog_is_service(&resolver->catalog, change->path))
			read_service_change(resolver, change);
		else
			error = catalog_change(&resolver->catalog, change, now_ms);
		if (error != SYNOD_OK) {
			resolver_break(resolver, error);
			return false;
		}
	}
	if (event->more) /* a part of a revision is not seen */
		return false;
	resolver->revision = event->revision;
	resolver_renew(resolver);
	return true;
}

static bool
read_end(struct synod_resolver *resolver, const struct synod_event *event)
{
	if (event->error == SYNOD_TOO_LARGE && !resolver->is_paged) {
		resolver->is_paged = true;
		resolver->is_broken = true; /* and no error: it goes on in another way */
		return false;
	}
	return resolver_fail(resolver, event->error, event->message);
}

static bool
read_event(struct synod_resolver *resolver, const struct synod_event *event)
{
	/* Until the last piece of a state, lookups return the old one. */
	bool is_partial = event->kind == SYNOD_EVENT_STATE && event->more;
	bool is_news = event->kind != SYNOD_EVENT_END && resolver_set_stale(resolver, is_partial);

	switch (event->kind) {
	case SYNOD_EVENT_STATE: is_news |= read_state(resolver, event); break;
	case SYNOD_EVENT_CHANGES: is_news |= read_changes(resolver, event); break;
	case SYNOD_EVENT_MARK: break;
	case SYNOD_EVENT_END: is_news |= read_end(resolver, event); break;
	}
	return is_news;
}

void
resolver_feed_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct synod_resolver *resolver = context;
	bool is_news = false;
	bool is_broken;
	bool is_ours;
	int error;

	monitor_lock(&resolver->monitor);
	is_ours = !resolver->is_closed && !resolver->is_orphan && !resolver->is_broken &&
	          (resolver->monitor.watch == NULL || resolver->monitor.watch == watch);
	if (is_ours)
		is_news = read_event(resolver, event);
	is_broken = resolver->is_broken;
	error = resolver->error;
	monitor_unlock(&resolver->monitor);
	if (!is_ours)
		return;
	if (event->kind == SYNOD_EVENT_STATE)
		await_end_of_grace(resolver);
	if (is_broken)
		synod_hook_after(resolver->hook, error == SYNOD_OK ? 0 : BEGIN_AGAIN_MS);
	else
		resolver_feed_stat(resolver);
	if (is_news)
		resolver_tell(resolver);
}

/* ---- beginning ---- */

static int
open_watch(struct synod_resolver *resolver, uint64_t from)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_CHILDREN,
		.from = from,
		.initial = from == 0,
		.with_data = true,
		.marks = true, /* signs of life */
		.allow_stale = resolver->allows_stale,
		.on_event = resolver_feed_event,
		.context = resolver,
	};
	struct synod_watch *watch = NULL;
	int error = synod_watch_open(resolver->synod, resolver->catalog.path, &options, &watch);

	if (error == SYNOD_OK)
		monitor_set_watch(&resolver->monitor, watch);
	return error;
}

/* The pages of a state that is too large for a watch. */
static void
read_list(struct synod_resolver *resolver, const struct synod_result *result)
{
	uint64_t now_ms = picker_now_ms(resolver->picker);
	int error = SYNOD_OK;

	catalog_state_begin(&resolver->catalog);
	for (size_t i = 0; i < result->child_count && error == SYNOD_OK; i++)
		error = catalog_state_add(&resolver->catalog, result->children[i].path,
		                          &result->children[i], now_ms);
	if (error != SYNOD_OK) {
		resolver_break(resolver, error);
		return;
	}
	resolver->is_stat_wanted = true;
	resolver_set_stale(resolver, false);
	end_state(resolver, result->revision);
}

static void
on_list(void *context, const struct synod_result *result)
{
	struct synod_resolver *resolver = context;
	bool is_over;
	bool is_listed;
	bool is_news = false;
	uint64_t from = 0;
	int error = result->error;

	monitor_lock(&resolver->monitor);
	is_over = resolver->is_closed || resolver->is_orphan;
	is_listed = error == SYNOD_OK && !is_over;
	if (is_listed) {
		read_list(resolver, result);
		from = result->revision + 1;
	} else if (error == SYNOD_NOT_FOUND) {
		resolver->is_paged = false; /* nothing is not too large */
		error = SYNOD_OK;
	}
	if (resolver->is_broken)
		error = resolver->error;
	monitor_unlock(&resolver->monitor);
	if (error == SYNOD_OK && !is_over)
		error = open_watch(resolver, from);
	if (error != SYNOD_OK && !is_over) {
		monitor_lock(&resolver->monitor);
		is_news = resolver_fail(resolver, error, result->message);
		monitor_unlock(&resolver->monitor);
		synod_hook_after(resolver->hook, BEGIN_AGAIN_MS);
	}
	if (is_listed) {
		await_end_of_grace(resolver);
		resolver_feed_stat(resolver);
	}
	if (is_listed || is_news)
		resolver_tell(resolver);
	resolver_unrefer(resolver);
}

/* The handle supplies the least revision, because it forgets that after a rollback. */
static int
ask_list(struct synod_resolver *resolver)
{
	const struct synod_read_options options = {
		.call = {.done = on_list, .context = resolver},
		.consistency = SYNOD_AT_LEAST,
		.with_stat = true,
		.with_data = true,
	};
	int error;

	resolver_refer(resolver);
	error = synod_list(resolver->synod, resolver->catalog.path, &options, NULL);
	if (error != SYNOD_OK)
		resolver_unrefer(resolver);
	return error;
}

int
resolver_feed_begin(struct synod_resolver *resolver)
{
	bool is_paged;

	monitor_lock(&resolver->monitor);
	resolver->is_broken = false;
	resolver->is_in_state = false;
	is_paged = resolver->is_paged;
	monitor_unlock(&resolver->monitor);
	return is_paged ? ask_list(resolver) : open_watch(resolver, 0);
}

static void
begin_again(struct synod_resolver *resolver)
{
	bool is_news;
	int error;

	monitor_set_watch(&resolver->monitor, NULL);
	error = resolver_feed_begin(resolver);
	if (error == SYNOD_OK)
		return;
	monitor_lock(&resolver->monitor);
	is_news = resolver_fail(resolver, error, NULL);
	monitor_unlock(&resolver->monitor);
	synod_hook_after(resolver->hook, BEGIN_AGAIN_MS);
	if (is_news)
		resolver_tell(resolver);
}

void
resolver_feed_on_time(struct synod_resolver *resolver)
{
	bool is_broken;
	bool is_over;

	monitor_lock(&resolver->monitor);
	if (resolver->grace_end_ms != 0 &&
	    picker_now_ms(resolver->picker) >= resolver->grace_end_ms) {
		resolver->grace_end_ms = 0;
		resolver->is_broken |= resolver_is_following(resolver); /* else a state will come */
	}
	is_broken = resolver->is_broken;
	is_over = resolver->is_closed || resolver->is_orphan;
	monitor_unlock(&resolver->monitor);
	if (is_over)
		return;
	await_end_of_grace(resolver);
	if (is_broken)
		begin_again(resolver);
	resolver_feed_stat(resolver);
}
