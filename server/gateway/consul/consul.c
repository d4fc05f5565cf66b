/* Consul's API: who answers, and who waits for a change before. */
#include "server/gateway/consul/consul.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define WAIT_MS     300000 /* unless ?wait= says otherwise */
#define WAIT_MAX_MS 600000

/* Of nodes that are being put together to answers; in memory they need a few times that. */
#define GATHERED_MAX (64u << 20)

struct consul_route {
	unsigned methods;
	const char *path;
	bool is_below;
	void (*function)(struct exchange *exchange);
	consul_interest *interest; /* NULL: nobody waits there */
};

/* ---- what answers depend on ---- */

static bool
in_services(struct exchange *exchange, struct interest *interest)
{
	(void)exchange;
	strcpy(interest->path[0], "/services");
	interest->scope[0] = SYNOD_WATCH_SUBTREE;
	return true;
}

static bool
in_service(struct exchange *exchange, struct interest *interest)
{
	snprintf(interest->path[0], sizeof interest->path[0], "/services/%s",
	         consul_rest(exchange));
	interest->scope[0] = SYNOD_WATCH_CHILDREN;
	return true;
}

static bool
in_sessions(struct exchange *exchange, struct interest *interest)
{
	(void)exchange;
	strcpy(interest->path[0], SESSIONS_PLACE);
	interest->scope[0] = SYNOD_WATCH_CHILDREN;
	return true;
}

static void
watch_folder(struct interest *interest, size_t size)
{
	snprintf(interest->path[0], PLACE_SIZE, "/%.*s", (int)size, interest->prefix);
	snprintf(interest->path[1], PLACE_SIZE, "%s%s%.*s", KEYS_PLACE, size > 0 ? "/" : "",
	         (int)size, interest->prefix);
}

/* For a user who may not watch the parent, the prefix means just the node of that name.  False:
 * that is what is watched already. */
static bool
narrow_interest(struct interest *interest)
{
	size_t size = strlen(interest->prefix);

	if (!interest->has_prefix || size == 0 || interest->prefix[size - 1] == '/' ||
	    strcmp(interest->path[0] + 1, interest->prefix) == 0)
		return false;
	watch_folder(interest, size);
	return true;
}

/* All that begin so, with what is known of them elsewhere. */
static bool
in_prefix(const char *prefix, struct interest *interest)
{
	size_t size = strlen(prefix);

	while (size > 0 && prefix[size - 1] != '/')
		size--;
	while (size > 0 && prefix[size - 1] == '/')
		size--;
	if (strlen(prefix) > PATH_SIZE_MAX)
		return false;
	interest->has_prefix = true;
	snprintf(interest->prefix, sizeof interest->prefix, "%s", prefix);
	interest->scope[0] = interest->scope[1] = SYNOD_WATCH_SUBTREE;
	watch_folder(interest, size);
	return true;
}

static bool
in_keys(struct exchange *exchange, struct interest *interest)
{
	const char *key = consul_rest(exchange);

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys"))
		return in_prefix(key, interest);
	if (!consul_key_places(key, interest->path[0], interest->path[1]))
		return false;
	strcat(interest->path[1], "/!lock");
	interest->scope[0] = SYNOD_WATCH_NODE;
	interest->scope[1] = SYNOD_WATCH_CHILDREN;
	return true;
}

static const struct consul_route routes[] = {
#define CONSUL(methods, path, is_below, function, interest, text)                                  \
	{methods, path, is_below, function, interest},
#include "server/gateway/consul/consul.def"
#undef CONSUL
};

/* ---- waiting ---- */

struct wait {
	LIST_ENTRY(wait) link;
	struct exchange *exchange;
	struct crowd *crowd;
	uint64_t until_ms;
};

/* All who asked the same and know the same: there is one watch for them, and one answer. */
struct crowd {
	struct crowd *next;
	char *question; /* NULL: it is over, and to be freed */
	const struct consul_route *route;
	struct interest interest;
	uint64_t index;
	struct synod_watch *watches[2];
	LIST_HEAD(, wait) waits;
};

static void
close_watches(struct crowd *crowd)
{
	for (size_t i = 0; i < 2; i++) {
		synod_watch_close(crowd->watches[i]);
		crowd->watches[i] = NULL;
	}
}

static void
disperse(struct crowd *crowd)
{
	close_watches(crowd);
	free(crowd->question);
	crowd->question = NULL;
}

static struct exchange *
end_wait(struct wait *wait)
{
	struct exchange *exchange = wait->exchange;

	LIST_REMOVE(wait, link);
	free(wait);
	exchange->work = NULL;
	exchange_waited(exchange);
	exchange->on_gone = NULL;
	return exchange;
}

/* Those whose time is over at NOW_MS, as one; NULL: nobody's is.  Without the last of them the
 * crowd is over, too. */
static struct exchange *
take_waits(struct crowd *crowd, uint64_t now_ms)
{
	struct wait *wait = LIST_FIRST(&crowd->waits);
	struct exchange *first = NULL;

	while (wait != NULL) {
		struct wait *next = LIST_NEXT(wait, link);

		if (wait->until_ms <= now_ms) {
			struct exchange *exchange = end_wait(wait);

			exchange->alike = first;
			first = exchange;
		}
		wait = next;
	}
	if (LIST_EMPTY(&crowd->waits))
		disperse(crowd);
	return first;
}

static void
on_gone(struct exchange *exchange)
{
	struct crowd *crowd = ((struct wait *)exchange->work)->crowd;

	exchange_free(end_wait(exchange->work));
	if (LIST_EMPTY(&crowd->waits))
		disperse(crowd);
}

static bool
concerns(const struct crowd *crowd, const struct synod_change *change)
{
	const char *path = change->path;
	size_t place = sizeof KEYS_PLACE - 1;

	if (!crowd->interest.has_prefix)
		return true;
	if (strncmp(path, KEYS_PLACE "/", place + 1) == 0)
		path += place;
	return !consul_key_is_hidden(path + 1) &&
	       strncmp(path + 1, crowd->interest.prefix, strlen(crowd->interest.prefix)) == 0;
}

static int listen(struct crowd *crowd, struct synod *synod);

/* After a refusal: watch less, if that is possible. */
static bool
listen_narrowly(struct crowd *crowd)
{
	if (!narrow_interest(&crowd->interest))
		return false;
	close_watches(crowd);
	return listen(crowd, LIST_FIRST(&crowd->waits)->exchange->door->gate.synod) == SYNOD_OK;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct crowd *crowd = context;
	bool is_ours = event->kind != SYNOD_EVENT_CHANGES;
	struct exchange *exchange;

	(void)watch;
	for (size_t i = 0; i < event->change_count && !is_ours; i++)
		is_ours = concerns(crowd, &event->changes[i]);
	if (!is_ours || crowd->question == NULL)
		return;
	if (event->kind == SYNOD_EVENT_END && event->error == SYNOD_DENIED &&
	    listen_narrowly(crowd))
		return;
	exchange = take_waits(crowd, UINT64_MAX);
	/* An index from the future is that of another ensemble: its owner gets ours. */
	if (event->kind == SYNOD_EVENT_END && event->error != SYNOD_BAD_ARGUMENT) {
		exchange_fail(exchange, event->error, event->message);
		return;
	}
	exchange->at_least = event->kind == SYNOD_EVENT_END ? 0 : event->revision;
	synod_trace_use(exchange->trace.text);
	crowd->route->function(exchange);
	synod_trace_use(NULL);
}

static int
listen(struct crowd *crowd, struct synod *synod)
{
	struct synod_watch_options options = {
		.from = crowd->index + 1,
		.on_event = on_event,
		.context = crowd,
	};
	int error = synod != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;

	for (size_t i = 0; i < 2 && error == SYNOD_OK; i++) {
		options.scope = crowd->interest.scope[i];
		if (crowd->interest.path[i][0] != '\0')
			error = synod_watch_open(synod, crowd->interest.path[i], &options,
			                         &crowd->watches[i]);
	}
	return error;
}

/* What an answer depends on: the request, except for how long to wait, and who asks. */
static char *
question_of(struct exchange *exchange, const struct consul_route *found)
{
	struct slice credentials = head_field(&exchange->head, "authorization");
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, found->path, strlen(found->path));
	buffer_append(&text, exchange->path, strlen(exchange->path));
	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const struct parameter *parameter = &exchange->parameters[i];

		if (strcmp(parameter->name, "wait") == 0)
			continue;
		buffer_append(&text, "\n", 1);
		buffer_append(&text, parameter->name, strlen(parameter->name));
		buffer_append(&text, "\n", 1);
		buffer_append(&text, parameter->value, strlen(parameter->value));
	}
	buffer_append(&text, "\n\n", 2);
	buffer_append(&text, visitor_name(exchange->visitor),
	              strlen(visitor_name(exchange->visitor)));
	buffer_append(&text, "\n", 1);
	if (credentials.size > 0)
		buffer_append(&text, credentials.bytes, credentials.size);
	buffer_append(&text, "", 1);
	CHECK(!text.failed);
	return (char *)text.bytes;
}

static struct crowd **
place_of(struct door *door, const char *question)
{
	uint32_t hash = 2166136261u;

	for (const char *c = question; *c != '\0'; c++)
		hash = (hash ^ (uint8_t)*c) * 16777619u;
	return &door->crowds[hash % CROWD_PLACES];
}

/* Takes QUESTION.  NULL: there is nothing to wait for. */
static struct crowd *
find_crowd(struct exchange *exchange, const struct consul_route *found, char *question)
{
	struct crowd **place = place_of(exchange->door, question), *crowd = *place;

	while (crowd != NULL && (crowd->question == NULL || strcmp(crowd->question, question) != 0))
		crowd = crowd->next;
	if (crowd != NULL) {
		free(question);
		return crowd;
	}
	crowd = check_calloc(1, sizeof *crowd);
	if (!found->interest(exchange, &crowd->interest)) {
		free(question);
		free(crowd);
		return NULL;
	}
	crowd->question = question;
	crowd->route = found;
	crowd->index = strtoull(exchange_parameter(exchange, "index"), NULL, 10);
	crowd->next = *place;
	*place = crowd;
	return crowd;
}

/* False: there is nothing to wait for, or no time. */
static bool
begin_wait(struct exchange *exchange, const struct consul_route *found)
{
	const char *index = exchange_parameter(exchange, "index");
	const char *time = exchange_parameter(exchange, "wait");
	struct door *door = exchange->door;
	struct crowd *crowd;
	struct wait *wait;
	uint64_t wait_ms = WAIT_MS;
	int error = SYNOD_OK;

	if (index != NULL && strspn(index, "0123456789") != strlen(index)) {
		consul_refuse(exchange, 400, "Invalid index: it is a number");
		return true;
	}
	if (atomic_load(&door->gate.is_closing) || found->interest == NULL || index == NULL ||
	    strtoull(index, NULL, 10) == 0)
		return false;
	if (time != NULL && time[0] != '\0' && !consul_duration(time, &wait_ms)) {
		consul_refuse(exchange, 400, "Invalid wait time: write it as 10s or 5m");
		return true;
	}
	crowd = find_crowd(exchange, found, question_of(exchange, found));
	if (crowd == NULL)
		return false;
	wait = check_calloc(1, sizeof *wait);
	*wait = (struct wait){.exchange = exchange, .crowd = crowd};
	wait->until_ms = gate_now_ms(&door->gate) + (wait_ms == 0            ? WAIT_MS
	                                             : wait_ms < WAIT_MAX_MS ? wait_ms
	                                                                     : WAIT_MAX_MS);
	exchange->work = wait;
	exchange->on_gone = on_gone;
	if (LIST_EMPTY(&crowd->waits))
		error = listen(crowd, gate_synod(&door->gate));
	LIST_INSERT_HEAD(&crowd->waits, wait, link);
	if (error != SYNOD_OK)
		exchange_fail(take_waits(crowd, UINT64_MAX), error, NULL);
	return true;
}

static void
answer_late(struct crowd *crowd, uint64_t now_ms)
{
	struct exchange *exchange = crowd->question != NULL ? take_waits(crowd, now_ms) : NULL;

	if (exchange == NULL)
		return;
	exchange->index = crowd->index;
	crowd->route->function(exchange);
}

void
consul_tick(struct door *door)
{
	uint64_t now_ms =
		atomic_load(&door->gate.is_closing) ? UINT64_MAX : gate_now_ms(&door->gate);

	for (size_t i = 0; i < CROWD_PLACES; i++) {
		struct crowd **link = &door->crowds[i];

		/* Answers may lead to further waits, at the heads of the lists. */
		for (struct crowd *crowd = *link; crowd != NULL; crowd = crowd->next)
			answer_late(crowd, now_ms);
		while (*link != NULL) {
			struct crowd *crowd = *link;

			if (crowd->question != NULL) {
				link = &crowd->next;
				continue;
			}
			*link = crowd->next;
			free(crowd);
		}
	}
}

/* ---- routes ---- */

_Static_assert(sizeof routes / sizeof routes[0] <= TALLY_ROUTES, "each has a tally");

const char *
consul_route_name(unsigned row, unsigned *methods)
{
	if (row >= sizeof routes / sizeof routes[0])
		return NULL;
	*methods = routes[row].methods;
	return routes[row].path;
}

static bool
leads_to(const struct consul_route *candidate, const char *path)
{
	size_t size = strlen(candidate->path);

	return strncmp(path, candidate->path, size) == 0 &&
	       (path[size] == '\0' || (path[size] == '/' && candidate->is_below));
}

bool
consul_knows(const char *path)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++)
		if (leads_to(&routes[i], path))
			return true;
	return false;
}

bool
consul_route(struct exchange *exchange, unsigned *methods)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		if (!leads_to(&routes[i], exchange->path))
			continue;
		*methods |= routes[i].methods;
		if ((routes[i].methods & exchange->head.method) == 0)
			continue;
		exchange->path += strlen(routes[i].path);
		exchange->tally = &exchange->door->gate.options.tallies->consul[i];
		if (!begin_wait(exchange, &routes[i]))
			routes[i].function(exchange);
		return true;
	}
	return false;
}

const char *
consul_rest(const struct exchange *exchange)
{
	return exchange->path[0] == '/' ? exchange->path + 1 : exchange->path;
}

cJSON *
consul_body(struct exchange *exchange)
{
	struct slice body = buffer_slice(&exchange->body);
	char why[JSON_WHY_SIZE] = "the body is no JSON object";
	cJSON *json = body.size > 0 ? json_read(body, why) : cJSON_CreateObject();

	if (cJSON_IsObject(json))
		return json;
	cJSON_Delete(json);
	consul_refuse(exchange, 400, "Request decode failed: %s", why);
	return NULL;
}

struct synod_read_options
consul_reading(const struct exchange *exchange, synod_done *done, void *context)
{
	return (struct synod_read_options){
		.call = {.done = done, .context = context},
		.consistency = exchange->at_least != 0           ? SYNOD_AT_LEAST
	                       : exchange_has(exchange, "stale") ? SYNOD_LOCAL
	                                                         : SYNOD_LINEARIZABLE,
		.at_least = exchange->at_least,
	};
}

/* ---- answers ---- */

bool
consul_gather(struct door *door, size_t *gathered, size_t size)
{
	door = door_whole(door);
	*gathered += size;
	return atomic_fetch_add(&door->gathered_size, size) + size <= GATHERED_MAX;
}

void
consul_release(struct door *door, size_t gathered)
{
	atomic_fetch_sub(&door_whole(door)->gathered_size, gathered);
}

void
consul_index(struct exchange *exchange, uint64_t revision)
{
	uint64_t index = exchange->index != 0 ? exchange->index : revision;

	exchange_field_number(exchange, "X-Consul-Index", index > 0 ? index : 1);
	exchange_field(exchange, "X-Consul-KnownLeader",
	               synod_problem(exchange->door->gate.synod, NULL, 0) == SYNOD_OK ? "true"
	                                                                              : "false");
	exchange_field(exchange, "X-Consul-LastContact", "0");
}

void
consul_answer(struct exchange *exchange, uint64_t revision, struct json_writer *document)
{
	consul_index(exchange, revision);
	answer_document(exchange, 200, document);
}

void
consul_answer_json(struct exchange *exchange, uint64_t revision, cJSON *json)
{
	char *text = cJSON_PrintUnformatted(json);

	CHECK(text != NULL);
	cJSON_Delete(json);
	consul_index(exchange, revision);
	exchange_answer(exchange, 200, "application/json", slice_of(text));
	cJSON_free(text);
}

void
consul_answer_truth(struct exchange *exchange, bool truth)
{
	exchange_answer(exchange, 200, "application/json", slice_of(truth ? "true" : "false"));
}

void
consul_answer_missing(struct exchange *exchange, uint64_t revision)
{
	consul_index(exchange, revision);
	exchange_answer(exchange, 404, NULL, (struct slice){NULL, 0});
}

void
consul_refuse(struct exchange *exchange, unsigned status, const char *format, ...)
{
	char text[600];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	exchange_answer(exchange, status, "text/plain; charset=utf-8", slice_of(text));
}
