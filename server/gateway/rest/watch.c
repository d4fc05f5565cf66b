/* /v1/watch: changes as server-sent events, which a browser's EventSource goes on with by itself.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Who reads slower than this is cut off, and goes on from the last id that it has seen. */
#define UNREAD_CHANGES_MAX (1u << 20)
#define UNREAD_STATE_MAX   (24u << 20) /* a state comes at once, and is 16 MiB at most */

#define EVENTS             "text/event-stream"

static struct synod_watch_options
options_of(const struct exchange *exchange, synod_on_event *on_event, void *context)
{
	return (struct synod_watch_options){
		.scope = exchange_has(exchange, "recurse")    ? SYNOD_WATCH_SUBTREE
	                 : exchange_has(exchange, "children") ? SYNOD_WATCH_CHILDREN
	                                                      : SYNOD_WATCH_NODE,
		.with_data = exchange_has(exchange, "data"),
		.on_event = on_event,
		.context = context,
	};
}

static void
add_changes(struct json_writer *document, const struct synod_event *event)
{
	json_open(document, "changes", '[');
	for (size_t i = 0; i < event->change_count; i++) {
		json_open(document, NULL, '{');
		json_change(document, &event->changes[i]);
		json_close(document, '}');
	}
	json_close(document, ']');
}

static void
add_nodes(struct json_writer *document, const struct synod_event *event)
{
	json_bool(document, "compacted", event->compacted);
	json_open(document, "nodes", '[');
	for (size_t i = 0; i < event->node_count; i++) {
		const struct synod_node *node = &event->nodes[i];

		json_open(document, NULL, '{');
		json_string(document, "path", node->path);
		if (node->data != NULL)
			json_data(document, "data", node->data, node->size);
		json_stat(document, node);
		json_close(document, '}');
	}
	json_close(document, ']');
}

static const char *
name_of(const struct synod_event *event)
{
	switch (event->kind) {
	case SYNOD_EVENT_CHANGES: return "changes";
	case SYNOD_EVENT_STATE: return "state";
	default: return "end";
	}
}

/* An id stands only where a revision is whole: who goes on behind it misses nothing. */
static void
write_event(struct json_writer *document, const struct synod_event *event)
{
	char text[80];

	if (event->kind != SYNOD_EVENT_END && !event->more) {
		snprintf(text, sizeof text, "id: %" PRIu64 "\n", event->revision);
		buffer_append(&document->text, text, strlen(text));
	}
	if (event->kind == SYNOD_EVENT_MARK) {
		buffer_append(&document->text, "\n", 1);
		return;
	}
	snprintf(text, sizeof text, "event: %s\ndata: ", name_of(event));
	buffer_append(&document->text, text, strlen(text));
	document->needs_comma = false;
	json_open(document, NULL, '{');
	if (event->kind == SYNOD_EVENT_END) {
		json_string(document, "error", error_name(event->error));
		json_string(document, "message",
		            event->message != NULL ? event->message : error_text(event->error));
	} else {
		json_number(document, "revision", event->revision);
		json_bool(document, "more", event->more);
	}
	if (event->kind == SYNOD_EVENT_CHANGES)
		add_changes(document, event);
	else if (event->kind == SYNOD_EVENT_STATE)
		add_nodes(document, event);
	json_close(document, '}');
	buffer_append(&document->text, "\n\n", 2);
}

/* ---- a large state, which an annex writes ---- */

struct beginning {
	struct exchange *exchange;
	struct synod_watch *watch;
	struct json_writer document;
	uint64_t revision;
};

static void
end_beginning(struct beginning *beginning)
{
	synod_watch_close(beginning->watch);
	json_fini(&beginning->document);
	free(beginning);
}

static void
on_unwanted(struct exchange *exchange)
{
	end_beginning(exchange->work);
	exchange_free(exchange);
}

/* A state that begins anew makes what came before void. */
static void
on_state(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct beginning *beginning = context;
	struct exchange *exchange = beginning->exchange;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		end_beginning(beginning);
		exchange_fail(exchange, event->error, event->message);
		return;
	}
	if (event->kind != SYNOD_EVENT_STATE)
		return;
	if (event->revision != beginning->revision)
		buffer_clear(&beginning->document.text);
	beginning->revision = event->revision;
	write_event(&beginning->document, event);
	if (event->more)
		return;
	exchange->told = event->revision;
	exchange_answer_text(exchange, 200, EVENTS, &beginning->document.text);
	end_beginning(beginning);
}

static void
write_state(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct beginning *beginning = check_calloc(1, sizeof *beginning);
	struct synod_watch_options options = options_of(exchange, on_state, beginning);
	int error = SYNOD_NO_MEMORY;

	beginning->exchange = exchange;
	options.initial = true;
	if (synod != NULL)
		error = synod_watch_open(synod, tree_path(exchange), &options, &beginning->watch);
	if (error != SYNOD_OK) {
		free(beginning);
		exchange_fail(exchange, error, NULL);
		return;
	}
	exchange->work = beginning;
	exchange->on_gone = on_unwanted;
}

/* ---- the watch ---- */

static void
on_gone(struct exchange *exchange)
{
	synod_watch_close(exchange->work);
	exchange_free(exchange);
}

static void on_event(void *context, struct synod_watch *watch, const struct synod_event *event);

static int
open_watch(struct exchange *exchange, uint64_t from, bool initial)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_watch_options options = options_of(exchange, on_event, exchange);
	struct synod_watch *watch = NULL;
	int error = SYNOD_NO_MEMORY;

	options.from = from;
	options.initial = initial;
	options.marks = true;
	if (synod != NULL)
		error = synod_watch_open(synod, tree_path(exchange), &options, &watch);
	if (error == SYNOD_OK) {
		exchange->work = watch;
		exchange->on_gone = on_gone;
	}
	return error;
}

/* Behind the state, or with its end if there is none. */
static void
go_on(struct exchange *exchange, int error, const char *why)
{
	struct synod_event end = {.kind = SYNOD_EVENT_END, .error = error, .message = why};

	if (atomic_load(&exchange->door->gate.is_closing))
		end.error = SYNOD_CLOSED;
	if (end.error == SYNOD_OK)
		end.error = open_watch(exchange, exchange->told + 1, false);
	if (end.error != SYNOD_OK)
		on_event(exchange, NULL, &end);
}

static void
have_state_written(struct exchange *exchange)
{
	exchange->go_on = go_on;
	annex_send(exchange, write_state);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};
	bool is_state = event->kind == SYNOD_EVENT_STATE;
	bool is_read;

	if (is_state && !event->compacted &&
	    annex_is_for(exchange, event->more ? UINT64_MAX : event->node_count)) {
		synod_watch_close(watch);
		have_state_written(exchange);
		return;
	}
	write_event(&document, event);
	is_read = exchange_write(exchange, json_slice(&document),
	                         is_state ? UNREAD_STATE_MAX : UNREAD_CHANGES_MAX);
	json_fini(&document);
	if (is_read && event->kind != SYNOD_EVENT_END)
		return;
	synod_watch_close(watch);
	exchange_end(exchange);
}

/* What the browser has seen is behind what the page first asked for. */
static bool
read_from(struct exchange *exchange, uint64_t *from)
{
	struct slice seen = exchange_header(exchange, "Last-Event-ID");
	char text[24] = "";

	if (!exchange_number(exchange, "from", 0, from))
		return false;
	if (seen.size == 0 || seen.size >= sizeof text)
		return true;
	memcpy(text, seen.bytes, seen.size);
	if (strspn(text, "0123456789") == seen.size)
		*from = strtoull(text, NULL, 10) + 1;
	return true;
}

static void
begin(struct exchange *exchange, uint64_t from, bool initial)
{
	int error = open_watch(exchange, from, initial);

	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else
		exchange_begin(exchange, EVENTS);
}

/* Most large states are seen to be large before one comes. */
static void
on_top(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	uint64_t count =
		exchange_has(exchange, "recurse") ? annex_count(result) : result->child_count;

	if (!annex_is_for(exchange, count) || exchange->visitor == NULL) {
		begin(exchange, 0, true);
		return;
	}
	exchange_begin(exchange, EVENTS);
	have_state_written(exchange);
}

void
watch_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {.call = {.done = on_top, .context = exchange},
	                                     .consistency = SYNOD_LOCAL,
	                                     .with_stat = true,
	                                     .limit = ANNEX_SMALL_MAX + 1};
	bool initial = exchange_has(exchange, "initial") &&
	               exchange_header(exchange, "Last-Event-ID").size == 0;
	uint64_t from;

	if (!read_from(exchange, &from))
		return;
	if (!initial || options_of(exchange, NULL, NULL).scope == SYNOD_WATCH_NODE ||
	    synod == NULL || synod_list(synod, tree_path(exchange), &options, NULL) != SYNOD_OK)
		begin(exchange, from, initial);
}
