/* One-shot watches: from the read that sets one to its notification. */
#include "client/session/one_shot.h"

#include <stdlib.h>
#include <string.h>

#include "client/session/pages.h"
#include "client/session/session.h"
#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"

static struct one_shots *
shots_of(struct session *session)
{
	return &session->watches.one_shots;
}

struct one_shot *
one_shot_new(uint8_t op, const char *path, const struct synod_read_options *options)
{
	size_t size = strlen(path) + 1;
	struct one_shot *watch = calloc(1, sizeof *watch + size);

	if (watch == NULL)
		return NULL;
	watch->cancel_item.kind = SESSION_ITEM_ONE_SHOT_CANCEL;
	watch->kind = op == OP_LIST ? PATH_WATCH_CHILDREN : PATH_WATCH_DATA;
	watch->callback = options->watch;
	watch->context = options->watch_context;
	memcpy(watch->path, path, size);
	return watch;
}

void
one_shots_init(struct session *session)
{
	struct one_shots *shots = shots_of(session);

	for (unsigned i = 0; i < ONE_SHOT_STATE_COUNT; i++)
		TAILQ_INIT(&shots->lists[i]);
	shots->call.op = OP_PATH_WATCH;
	shots->call.consistency = CONSISTENCY_AT_LEAST;
	shots->call.deadline_us = UINT64_MAX;
}

void
one_shots_fini(struct session *session)
{
	struct one_shots *shots = shots_of(session);

	for (unsigned i = 0; i < ONE_SHOT_STATE_COUNT; i++) {
		struct one_shot *next;

		for (struct one_shot *watch = TAILQ_FIRST(&shots->lists[i]); watch; watch = next) {
			next = TAILQ_NEXT(watch, link);
			cancel_part(&watch->cancel);
			free(watch);
		}
	}
	hash_map_fini(&shots->by_path);
	buffer_fini(&shots->call.body);
}

void
one_shot_move(struct one_shot *watch, enum one_shot_state state)
{
	struct one_shots *shots = shots_of(watch->session);

	TAILQ_REMOVE(&shots->lists[watch->state], watch, link);
	watch->state = state;
	TAILQ_INSERT_TAIL(&shots->lists[state], watch, link);
}

/* ---- finding ---- */

/* Return the watch after AFTER (NULL: the first) of PATH. */
static struct one_shot *
next_of_path(const struct one_shots *shots, struct slice path, const struct one_shot *after)
{
	struct hash_entry *entry = after != NULL ? hash_map_find_next(&after->by_path)
	                                         : hash_map_find(&shots->by_path, hash_bytes(path));

	for (; entry != NULL; entry = hash_map_find_next(entry)) {
		struct one_shot *watch = HASH_ITEM(entry, struct one_shot, by_path);

		if (slice_equal(slice_of(watch->path), path))
			return watch;
	}
	return NULL;
}

/* Return the kinds that share one watch at the member with that of WATCH. */
static uint32_t
shared_kinds(const struct one_shot *watch)
{
	uint32_t children = PATH_WATCH_BIT(PATH_WATCH_CHILDREN);

	return watch->kind == PATH_WATCH_CHILDREN ? children : PATH_WATCH_ONE_SHOT & ~children;
}

struct one_shot *
one_shot_sibling(const struct one_shot *like, const struct one_shot *after)
{
	const struct one_shots *shots = shots_of(like->session);
	struct one_shot *watch = next_of_path(shots, slice_of(like->path), after);

	while (watch != NULL && shared_kinds(watch) != shared_kinds(like))
		watch = next_of_path(shots, slice_of(like->path), watch);
	return watch;
}

/* ---- ending ---- */

void
one_shot_release(struct one_shot *watch)
{
	if (atomic_load(&watch->is_cancel_posted)) {
		one_shot_move(watch, ONE_SHOT_UNSET);
		watch->is_released = true;
		return;
	}
	TAILQ_REMOVE(&shots_of(watch->session)->lists[watch->state], watch, link);
	free(watch);
}

/* IS_SET: the member may still have the watch. */
static void
retire(struct one_shot *watch, bool is_set)
{
	struct session *session = watch->session;

	cancel_part(&watch->cancel);
	hash_map_remove(&shots_of(session)->by_path, &watch->by_path);
	watch->has_ended = true;
	if (!is_set || session->is_closing || session->uplink.state != UPLINK_UP) {
		one_shot_release(watch);
		return;
	}
	one_shot_move(watch, ONE_SHOT_UNWANTED);
	one_shots_schedule(session);
}

void
one_shot_fire(struct one_shot *watch, struct synod_notification notification)
{
	bool is_set = watch->state == ONE_SHOT_SET || watch->state == ONE_SHOT_RESTORING;

	if (watch->is_reading) {
		watch->early = notification;
		watch->early.message = NULL;
		one_shot_move(watch, ONE_SHOT_UNSET);
		return;
	}
	notification.path = watch->path;
	meter_add(&watch->session->meter.events, 1);
	session_enter_callback();
	watch->callback(watch->context, &notification);
	session_leave_callback();
	/* Only the member's notifications have a revision, and they use up its watch. */
	retire(watch, is_set && notification.revision == 0);
}

void
one_shots_end_all(struct session *session, int error, const char *message)
{
	for (unsigned i = ONE_SHOT_SET; i <= ONE_SHOT_RESTORING; i++) {
		struct one_shot *next;

		for (struct one_shot *watch = TAILQ_FIRST(&shots_of(session)->lists[i]);
		     watch != NULL; watch = next) {
			next = TAILQ_NEXT(watch, link);
			one_shot_fire(watch, (struct synod_notification){.error = error,
			                                                 .message = message});
		}
	}
}

/* ---- cancelling ---- */

static void
post_cancel(void *context)
{
	struct one_shot *watch = context;

	atomic_store(&watch->is_cancel_posted, true);
	session_post(watch->session, &watch->cancel_item);
}

void
one_shots_on_cancel(struct actor_item *item)
{
	struct one_shot *watch = (struct one_shot *)item;

	atomic_store(&watch->is_cancel_posted, false);
	if (watch->is_released)
		one_shot_release(watch);
	else if (!watch->has_ended)
		one_shot_fire(watch, (struct synod_notification){.error = SYNOD_CANCELLED});
}

/* ---- the read ---- */

void
one_shots_on_read(struct session *session, struct call *call)
{
	struct one_shots *shots = shots_of(session);
	struct one_shot *watch = call->one_shot;

	watch->session = session;
	watch->is_reading = true;
	hash_map_insert(&shots->by_path, &watch->by_path, hash_bytes(slice_of(watch->path)));
	TAILQ_INSERT_TAIL(&shots->lists[ONE_SHOT_UNSET], watch, link);
}

static bool
sets_watch(const struct call *call, int error)
{
	return error == SYNOD_OK || (error == SYNOD_NOT_FOUND && call->op == OP_STAT);
}

void
one_shots_on_read_response(struct session *session, struct call *call,
                           const struct response *response)
{
	struct one_shots *shots = shots_of(session);
	struct one_shot *watch = call->one_shot;

	if (!sets_watch(call, response->error) || (call->pages != NULL && !call->pages->is_first))
		return;
	if (response->error == SYNOD_NOT_FOUND)
		watch->kind = PATH_WATCH_EXISTS;
	watch->since = response->revision;
	if (shots->synced_revision < response->revision)
		shots->synced_revision = response->revision;
	if (watch->early.revision > watch->since)
		return;
	watch->early = (struct synod_notification){0};
	one_shot_move(watch, ONE_SHOT_SET);
}

struct one_shot *
one_shots_take(struct call *call, int error)
{
	struct one_shot *watch = call->one_shot;

	call->one_shot = NULL;
	if (!sets_watch(call, error)) {
		retire(watch, call->attempts > 0 && error != SYNOD_NOT_FOUND);
		return NULL;
	}
	watch->cancel = (struct cancel_link){.wake = post_cancel, .context = watch};
	if (cancel_join(&watch->cancel, call->cancel.cancel) != SYNOD_OK &&
	    watch->state != ONE_SHOT_UNSET)
		watch->early.error = SYNOD_CANCELLED;
	return watch;
}

void
one_shots_on_delivered(struct one_shot *watch)
{
	watch->is_reading = false;
	if (watch->early.error != SYNOD_OK || watch->early.type != 0)
		one_shot_fire(watch, watch->early);
}

/* ---- events ---- */

/* The result of a RESTORE concerns only the watches that were sent with it. */
static bool
is_fired(const struct one_shot *watch, const struct notification *notification, uint64_t revision)
{
	if ((notification->kinds & PATH_WATCH_RESTORED) != 0)
		return watch->state == ONE_SHOT_RESTORING &&
		       (notification->kinds & PATH_WATCH_BIT(watch->kind)) != 0;
	return (notification->kinds & shared_kinds(watch)) != 0 && revision > watch->since;
}

static void
on_notification(struct one_shots *shots, const struct notification *notification, uint64_t revision)
{
	struct synod_notification told = {.revision = revision};
	struct one_shot *next;

	if (notification->type == NOTIFY_DENIED)
		told.error = SYNOD_DENIED;
	else
		told.type = (enum synod_notification_type)notification->type;
	for (struct one_shot *watch = next_of_path(shots, notification->path, NULL); watch != NULL;
	     watch = next) {
		next = next_of_path(shots, notification->path, watch);
		if (is_fired(watch, notification, revision))
			one_shot_fire(watch, told);
	}
}

int
one_shots_on_event(struct session *session, const struct event *event)
{
	struct cursor items = event->items;

	for (uint32_t i = 0; i < event->item_count; i++) {
		struct notification notification;

		notification_decode(&items, &notification);
		if (items.failed || notification.type == 0)
			return SYNOD_BAD_MESSAGE;
		on_notification(shots_of(session), &notification, event->revision);
	}
	return SYNOD_OK;
}
