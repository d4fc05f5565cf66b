/* From arrived events to what the application is told, each change once and in order. */
#include "client/session/delivery.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/session/result.h"
#include "shared/base/error.h"

struct delivery *
delivery_new(void)
{
	return calloc(1, sizeof(struct delivery));
}

void
delivery_clear(struct delivery *delivery)
{
	arena_clear(&delivery->arena);
	delivery->event = (struct synod_event){0};
	delivery->size = 0;
}

void
delivery_free(struct delivery *delivery)
{
	if (delivery == NULL)
		return;
	arena_fini(&delivery->arena);
	free(delivery);
}

/* ---- positions ---- */

void
position_resume(struct position *position)
{
	position->stream.revision = 0;
	position->stream.ordinal = 0;
	position->stream.state_mark = 0;
	position->stream.state_count = 0;
}

void
position_begin(struct position *position, uint64_t revision)
{
	if (position->is_known || revision == 0)
		return;
	position->is_known = true;
	position->revision = revision - 1;
}

void
position_request(const struct position *position, struct watch_request *request)
{
	if (position->state_mark != 0) {
		request->flags |= WATCH_INITIAL; /* a state that began must come to its end */
	} else if (position->is_known) {
		request->flags &= ~(uint32_t)WATCH_INITIAL;
		request->from = position->revision + 1;
	}
	/* Ask for the last change again: then an event ends the revision even if none follows. */
	if (position->partial_revision != 0 && position->partial_revision == request->from)
		request->ordinal = position->partial_ordinal;
}

/* ---- changes ---- */

static bool
is_after(uint64_t revision, uint64_t ordinal, uint64_t last_revision, uint64_t last_ordinal)
{
	return revision > last_revision || (revision == last_revision && ordinal > last_ordinal);
}

/* Whether CHANGE can come now; the first of a stream comes after nothing. */
static bool
is_in_order(const struct position *position, const struct event *event, const struct change *change)
{
	if (change->revision <= position->revision || change->revision > event->revision)
		return false;
	return position->stream.revision == 0 ||
	       is_after(change->revision, change->ordinal, position->stream.revision,
	                position->stream.ordinal);
}

static void
add_change(struct delivery *delivery, const struct change *change)
{
	struct synod_change *changes = (struct synod_change *)delivery->event.changes;

	changes[delivery->event.change_count++] = (struct synod_change){
		.revision = change->revision,
		.ordinal = change->ordinal,
		.path = arena_copy(&delivery->arena, change->path),
		.kind = (enum synod_change_kind)change->kind,
		.version = change->version,
		.owner = change->owner,
		.cause = change->cause,
		.previous_owner = change->previous_owner,
		.acl_summary = change->acl_summary,
		.data = arena_copy(&delivery->arena, change->data),
		.size = change->data.size,
	};
	delivery->size += change->path.size + change->data.size + 2;
}

static int
read_change(struct delivery *delivery, struct position *position, const struct event *event,
            struct cursor *items)
{
	struct change change;

	change_decode(items, &change);
	if (items->failed || !is_in_order(position, event, &change))
		return SYNOD_BAD_MESSAGE;
	position->changed_revision = MAX(position->changed_revision, change.revision);
	position->stream.revision = change.revision;
	position->stream.ordinal = change.ordinal;
	if (position->partial_revision != 0 &&
	    !is_after(change.revision, change.ordinal, position->partial_revision,
	              position->partial_ordinal))
		return SYNOD_OK; /* told before the connection was lost */
	add_change(delivery, &change);
	return SYNOD_OK;
}

/* Whole revisions have been told, but for the last one if MORE of it follows. */
static void
move_over_changes(struct position *position, const struct event *event)
{
	if (!event->more) {
		position->revision = event->revision;
		position->partial_revision = 0;
		return;
	}
	position->revision = position->stream.revision - 1;
	if (position->partial_revision == 0 ||
	    is_after(position->stream.revision, position->stream.ordinal,
	             position->partial_revision, position->partial_ordinal)) {
		position->partial_revision = position->stream.revision;
		position->partial_ordinal = position->stream.ordinal;
	}
}

static int
read_changes(struct delivery *delivery, struct position *position, const struct event *event)
{
	struct cursor items = event->items;
	int error = SYNOD_OK;

	if (!position->is_known || position->stream.state_mark != 0 ||
	    event->revision <= position->revision || (event->more && event->item_count == 0))
		return SYNOD_BAD_MESSAGE;
	delivery->event.changes =
		arena_alloc(&delivery->arena, event->item_count * sizeof(struct synod_change));
	if (delivery->event.changes == NULL && event->item_count > 0)
		return SYNOD_NO_MEMORY;
	delivery->size += event->item_count * sizeof(struct synod_change);
	for (uint32_t i = 0; i < event->item_count && error == SYNOD_OK; i++)
		error = read_change(delivery, position, event, &items);
	if (error == SYNOD_OK)
		move_over_changes(position, event);
	return error;
}

/* ---- split revisions ---- */

/* Return a copy in one allocation, or NULL. */
static struct synod_change *
copy_change(const struct synod_change *change)
{
	size_t path_size = strlen(change->path) + 1;
	struct synod_change *copy = malloc(sizeof *copy + path_size + change->size);

	if (copy == NULL)
		return NULL;
	*copy = *change;
	copy->path = memcpy(copy + 1, change->path, path_size);
	if (change->data != NULL)
		copy->data = memcpy((char *)(copy + 1) + path_size, change->data, change->size);
	return copy;
}

static bool
prepend_change(struct delivery *delivery, const struct synod_change *change)
{
	struct synod_event *event = &delivery->event;
	struct synod_change *changes =
		arena_alloc(&delivery->arena, (event->change_count + 1) * sizeof *changes);

	if (changes == NULL)
		return false;
	changes[0] = *change;
	changes[0].path = arena_copy(&delivery->arena, slice_of(change->path));
	changes[0].data = arena_copy(&delivery->arena, (struct slice){change->data, change->size});
	if (event->change_count > 0)
		memcpy(changes + 1, event->changes, event->change_count * sizeof *changes);
	event->changes = changes;
	event->change_count++;
	delivery->size +=
		event->change_count * sizeof *changes + strlen(change->path) + change->size;
	return !delivery->arena.has_failed;
}

/* The remaining changes may end with a whole revision. */
static void
drop_last_change(struct synod_event *event)
{
	uint64_t split = event->changes[--event->change_count].revision;

	if (event->change_count == 0)
		return;
	event->revision = event->changes[event->change_count - 1].revision;
	event->more = event->revision == split;
}

int
delivery_hold_back(struct delivery *delivery, struct synod_change **held, bool *has_news)
{
	struct synod_event *event = &delivery->event;
	struct synod_change *last = NULL;

	if (event->kind == SYNOD_EVENT_CHANGES) {
		if (*held != NULL && !prepend_change(delivery, *held))
			return SYNOD_NO_MEMORY;
		if (event->more && event->change_count > 0) {
			last = copy_change(&event->changes[event->change_count - 1]);
			if (last == NULL)
				return SYNOD_NO_MEMORY;
			drop_last_change(event);
		}
		*has_news = event->change_count > 0;
	}
	free(*held);
	*held = last;
	return SYNOD_OK;
}

/* ---- states ---- */

static void
add_node(struct delivery *delivery, const struct state_item *item)
{
	struct synod_node *nodes = (struct synod_node *)delivery->event.nodes;

	nodes[delivery->event.node_count++] = (struct synod_node){
		.path = arena_copy(&delivery->arena, item->path),
		.data = arena_copy(&delivery->arena, item->data),
		.size = item->data.size,
		.stat = result_stat(&item->stat),
		.has_stat = true,
	};
	delivery->size += item->path.size + item->data.size + 2;
}

/* The first part of a state, or the next one of the same. */
static int
enter_state(struct position *position, const struct event *event)
{
	uint64_t mark = event->revision + 1; /* nothing was ever written: revision 0 */

	if (mark == 0 || event->revision < position->changed_revision)
		return SYNOD_BAD_MESSAGE;
	if (position->stream.state_mark == 0) {
		position->stream.state_mark = mark;
		position->stream.state_count = 0;
	} else if (position->stream.state_mark != mark) {
		return SYNOD_BAD_MESSAGE;
	}
	if (position->state_mark != mark) {
		position->state_mark = mark;
		position->state_count = 0;
	}
	return SYNOD_OK;
}

static void
leave_state(struct position *position, const struct event *event)
{
	*position = (struct position){.is_known = true,
	                              .revision = MAX(position->revision, event->revision),
	                              .changed_revision = event->revision};
}

static int
read_state(struct delivery *delivery, struct position *position, const struct event *event)
{
	struct cursor items = event->items;
	struct state_item item;
	int error = enter_state(position, event);

	if (error != SYNOD_OK)
		return error;
	delivery->event.nodes =
		arena_alloc(&delivery->arena, event->item_count * sizeof(struct synod_node));
	if (delivery->event.nodes == NULL && event->item_count > 0)
		return SYNOD_NO_MEMORY;
	delivery->size += event->item_count * sizeof(struct synod_node);
	for (uint32_t i = 0; i < event->item_count; i++) {
		state_item_decode(&items, &item);
		if (items.failed)
			return SYNOD_BAD_MESSAGE;
		if (position->stream.state_count++ < position->state_count)
			continue; /* told before the connection was lost */
		position->state_count++;
		add_node(delivery, &item);
	}
	if (!event->more)
		leave_state(position, event);
	return SYNOD_OK;
}

/* ---- the whole ---- */

int
delivery_read(struct delivery *delivery, struct position *position, const struct event *event,
              bool *has_news)
{
	bool is_state = event->kind == EVENT_STATE;
	int error;

	delivery_clear(delivery);
	error = is_state ? read_state(delivery, position, event)
	                 : read_changes(delivery, position, event);
	if (error == SYNOD_OK && delivery->arena.has_failed)
		error = SYNOD_NO_MEMORY;
	delivery->event.kind = is_state ? SYNOD_EVENT_STATE : SYNOD_EVENT_CHANGES;
	delivery->event.revision = event->revision;
	delivery->event.more = event->more;
	delivery->event.compacted = event->compacted;
	delivery->told_revision = position->revision;
	delivery->size += sizeof *delivery;
	*has_news = delivery->event.change_count > 0 || delivery->event.node_count > 0 ||
	            (is_state && !event->more);
	return error;
}

int
delivery_mark(struct delivery *delivery, struct position *position, uint64_t revision,
              bool *has_news)
{
	*has_news = false;
	if (!position->is_known || position->state_mark != 0 || revision < position->revision)
		return SYNOD_OK; /* it begins later than the mark */
	if (position->partial_revision != 0 && revision >= position->partial_revision)
		return SYNOD_BAD_MESSAGE;
	position->revision = revision;
	delivery_clear(delivery);
	delivery->event.kind = SYNOD_EVENT_MARK;
	delivery->event.revision = revision;
	delivery->told_revision = revision;
	delivery->size = sizeof *delivery;
	*has_news = true;
	return SYNOD_OK;
}

void
delivery_end(struct delivery *delivery, const struct position *position, int error,
             struct slice message)
{
	delivery_clear(delivery);
	delivery->event.kind = SYNOD_EVENT_END;
	delivery->event.revision = position->revision;
	delivery->event.error = error;
	delivery->event.message = arena_copy(&delivery->arena, message);
	delivery->told_revision = position->revision;
	delivery->size = sizeof *delivery;
}
