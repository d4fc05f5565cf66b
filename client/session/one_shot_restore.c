/* Keeps the member's path watches equal to the session's one-shot watches. */
#include "client/session/one_shot.h"
#include "client/session/session.h"
#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"

/* The paths of one request, well below the size of a frame. */
#define BATCH_SIZE_MAX (256U << 10)

static struct one_shot *
first_in(const struct session *session, enum one_shot_state state)
{
	return TAILQ_FIRST(&session->watches.one_shots.lists[state]);
}

bool
one_shots_hold(const struct session *session)
{
	return first_in(session, ONE_SHOT_LOST) != NULL ||
	       first_in(session, ONE_SHOT_RESTORING) != NULL;
}

void
one_shots_schedule(struct session *session)
{
	struct one_shots *shots = &session->watches.one_shots;

	if (shots->is_in_backlog || (first_in(session, ONE_SHOT_LOST) == NULL &&
	                             first_in(session, ONE_SHOT_UNWANTED) == NULL))
		return;
	shots->is_in_backlog = true;
	TAILQ_INSERT_TAIL(&session->backlogs[BACKLOG_WATCHES].queue, &shots->call, link);
}

static void
move_all(struct session *session, enum one_shot_state from, enum one_shot_state to)
{
	while (first_in(session, from) != NULL)
		one_shot_move(first_in(session, from), to);
}

static void
release_all(struct session *session, enum one_shot_state state)
{
	struct one_shot *next;

	for (struct one_shot *watch = first_in(session, state); watch != NULL; watch = next) {
		next = TAILQ_NEXT(watch, link);
		one_shot_release(watch);
	}
}

/* A REMOVE may have taken a watch that another read has set meanwhile. */
static void
lose_siblings_of_removed(struct session *session)
{
	for (struct one_shot *removed = first_in(session, ONE_SHOT_REMOVING); removed != NULL;
	     removed = TAILQ_NEXT(removed, link))
		for (struct one_shot *watch = one_shot_sibling(removed, NULL); watch != NULL;
		     watch = one_shot_sibling(removed, watch))
			if (watch->state == ONE_SHOT_SET)
				one_shot_move(watch, ONE_SHOT_LOST);
}

/* ---- the request ---- */

struct batch {
	uint32_t count;
	size_t size;
};

static bool
batch_takes(struct batch *batch, const struct one_shot *watch)
{
	if (batch->count == PATH_WATCH_ENTRIES_MAX || batch->size >= BATCH_SIZE_MAX)
		return false;
	batch->count++;
	batch->size += slice_of(watch->path).size;
	return true;
}

/* One request has one revision.  The watches of a connection share it, so they go together. */
static uint32_t
choose_lost(struct session *session, uint64_t since)
{
	struct batch batch = {0};
	struct one_shot *watch;

	while ((watch = first_in(session, ONE_SHOT_LOST)) != NULL && watch->since == since &&
	       batch_takes(&batch, watch))
		one_shot_move(watch, ONE_SHOT_RESTORING);
	return batch.count;
}

static uint32_t
choose_unwanted(struct session *session)
{
	struct batch batch = {0};
	struct one_shot *next;

	for (struct one_shot *watch = first_in(session, ONE_SHOT_UNWANTED); watch; watch = next) {
		next = TAILQ_NEXT(watch, link);
		if (one_shot_sibling(watch, NULL) != NULL)
			one_shot_release(watch);
		else if (batch_takes(&batch, watch))
			one_shot_move(watch, ONE_SHOT_REMOVING);
		else
			break;
	}
	return batch.count;
}

void
one_shots_prepare(struct session *session)
{
	struct call *call = &session->watches.one_shots.call;
	enum one_shot_state sent = ONE_SHOT_REMOVING;

	/* An earlier copy may have been refused, or its response lost. */
	lose_siblings_of_removed(session);
	move_all(session, ONE_SHOT_REMOVING, ONE_SHOT_UNWANTED);
	move_all(session, ONE_SHOT_RESTORING, ONE_SHOT_LOST);
	buffer_clear(&call->body);
	call->at_least = 0;
	if (first_in(session, ONE_SHOT_LOST) != NULL) {
		sent = ONE_SHOT_RESTORING;
		call->at_least = first_in(session, ONE_SHOT_LOST)->since;
		path_watch_encode_head(&call->body, PATH_WATCH_RESTORE, call->at_least,
		                       choose_lost(session, call->at_least));
	} else {
		path_watch_encode_head(&call->body, PATH_WATCH_REMOVE, 0, choose_unwanted(session));
	}
	for (struct one_shot *watch = first_in(session, sent); watch;
	     watch = TAILQ_NEXT(watch, link))
		path_watch_entry_encode(&call->body, watch->kind, slice_of(watch->path));
}

void
one_shots_on_response(struct session *session, const struct response *response, const char *message)
{
	struct one_shots *shots = &session->watches.one_shots;
	struct synod_notification failure = {.error = response->error, .message = message};
	struct one_shot *next;

	shots->is_in_backlog = false;
	lose_siblings_of_removed(session);
	release_all(session, ONE_SHOT_REMOVING);
	if (response->error == SYNOD_OK && shots->synced_revision < response->revision)
		shots->synced_revision = response->revision;
	for (struct one_shot *watch = first_in(session, ONE_SHOT_RESTORING); watch; watch = next) {
		next = TAILQ_NEXT(watch, link);
		one_shot_move(watch, response->error == SYNOD_OK ? ONE_SHOT_SET : ONE_SHOT_UNSET);
		if (response->error != SYNOD_OK)
			one_shot_fire(watch, failure);
	}
	one_shots_schedule(session);
}

void
one_shots_on_down(struct session *session)
{
	struct one_shots *shots = &session->watches.one_shots;
	struct one_shot *watch;

	lose_siblings_of_removed(session);
	release_all(session, ONE_SHOT_REMOVING);
	release_all(session, ONE_SHOT_UNWANTED);
	move_all(session, ONE_SHOT_RESTORING, ONE_SHOT_LOST);
	while ((watch = first_in(session, ONE_SHOT_SET)) != NULL) {
		if (watch->since < shots->synced_revision)
			watch->since = shots->synced_revision;
		one_shot_move(watch, ONE_SHOT_LOST);
	}
	shots->synced_revision = 0;
	one_shots_schedule(session);
}
