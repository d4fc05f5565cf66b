/* Keeps the addresses of all records. */
#include "server/gateway/dns/reverse.h"

#include <arpa/inet.h>
#include <cjson/cJSON.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <xxhash.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define SERVICES  "/services/"
#define BUCKETS   16384
#define KEPT_MS   600000
#define FIRST_MS  5000  /* until the ensemble has said who is there */
#define AGAIN_MS  60000 /* when there were too many */
#define RETRY_MS  1000  /* after any other failure */
#define TURN_MAX  500   /* records that are read in a turn, */
#define TURN_SIZE 65536 /* or bytes of them */

/* NAME is SERVICE/ID. */
struct place {
	struct place *next_named, *next_near; /* in the same bucket */
	struct reverse_key key;
	char name[];
};

/* A record that was told, and is to be read. */
struct heard {
	STAILQ_ENTRY(heard) next;
	size_t size;
	char *data; /* NULL: it is gone */
	char path[];
};

struct asking {
	struct asking *next;
	struct reverse_key key;
	reverse_told *tell;
	void *context;
	uint64_t since_ms;
};

struct reverse {
	struct synod_watch *watch;
	STAILQ_HEAD(, heard) heard;
	bool is_in_state;  /* more of it follows */
	bool is_whole;     /* all of it was told, */
	bool is_heard;     /* and read */
	int error;         /* why the watch has ended */
	uint64_t retry_ms; /* when it may be opened again */
	uint64_t asked_ms;
	uint64_t now_ms;
	size_t place_count;
	struct place *named[BUCKETS];
	struct place *near[BUCKETS];
	struct asking *asking;
};

bool
reverse_key_read(const char *text, struct reverse_key *key)
{
	*key = (struct reverse_key){{[10] = 0xff, [11] = 0xff}};
	return inet_pton(AF_INET, text, key->bytes + 12) == 1 ||
	       inet_pton(AF_INET6, text, key->bytes) == 1;
}

struct reverse *
reverse_new(void)
{
	struct reverse *reverse = check_calloc(1, sizeof *reverse);

	STAILQ_INIT(&reverse->heard);
	return reverse;
}

/* ---- places ---- */

static size_t
bucket_of(const void *bytes, size_t size)
{
	return XXH3_64bits(bytes, size) % BUCKETS;
}

static struct place **
near_place(struct reverse *reverse, const struct reverse_key *key)
{
	return &reverse->near[bucket_of(key->bytes, sizeof key->bytes)];
}

static void
drop(struct reverse *reverse, struct place **link)
{
	struct place *place = *link;
	struct place **near = near_place(reverse, &place->key);

	*link = place->next_named;
	while (*near != place)
		near = &(*near)->next_near;
	*near = place->next_near;
	free(place);
	reverse->place_count--;
}

static void
drop_all(struct reverse *reverse)
{
	for (size_t i = 0; i < BUCKETS; i++)
		while (reverse->named[i] != NULL)
			drop(reverse, &reverse->named[i]);
}

static void
add(struct reverse *reverse, struct place **link, const char *name, const struct reverse_key *key)
{
	struct place *place = check_malloc(sizeof *place + strlen(name) + 1);
	struct place **near = near_place(reverse, key);

	*place = (struct place){*link, *near, *key};
	strcpy(place->name, name);
	*link = place;
	*near = place;
	reverse->place_count++;
}

static bool
read_record(const void *data, size_t size, struct reverse_key *key)
{
	cJSON *record = data != NULL ? cJSON_ParseWithLength(data, size) : NULL;
	const char *address = cJSON_GetStringValue(cJSON_GetObjectItem(record, "address"));
	bool has_number = address != NULL && reverse_key_read(address, key);

	cJSON_Delete(record);
	return has_number;
}

/* PATH has this DATA now; NULL: it is gone. */
static void
set(struct reverse *reverse, const char *path, const void *data, size_t size)
{
	size_t begin = strlen(SERVICES);
	const char *name = path + begin;
	struct reverse_key key;
	struct place **link;

	if (strncmp(path, SERVICES, begin) != 0 || strchr(name, '/') == NULL)
		return;
	link = &reverse->named[bucket_of(name, strlen(name))];
	while (*link != NULL && strcmp((*link)->name, name) != 0)
		link = &(*link)->next_named;
	if (*link != NULL)
		drop(reverse, link);
	if (read_record(data, size, &key))
		add(reverse, link, name, &key);
}

/* ---- the watch ---- */

static void
keep(struct reverse *reverse, const char *path, const void *data, size_t size)
{
	size_t path_size = strlen(path) + 1;
	struct heard *heard = check_malloc(sizeof *heard + path_size + (data != NULL ? size : 0));

	heard->size = data != NULL ? size : 0;
	heard->data = data != NULL ? heard->path + path_size : NULL;
	memcpy(heard->path, path, path_size);
	if (heard->size > 0)
		memcpy(heard->data, data, size);
	STAILQ_INSERT_TAIL(&reverse->heard, heard, next);
}

static struct heard *
take(struct reverse *reverse)
{
	struct heard *heard = STAILQ_FIRST(&reverse->heard);

	if (heard != NULL)
		STAILQ_REMOVE_HEAD(&reverse->heard, next);
	return heard;
}

static void
forget(struct reverse *reverse)
{
	struct heard *heard;

	while ((heard = take(reverse)) != NULL)
		free(heard);
	drop_all(reverse);
	reverse->is_heard = reverse->is_whole = false;
}

static void
stop(struct reverse *reverse, int error)
{
	struct synod_watch *watch = reverse->watch;

	reverse->watch = NULL;
	reverse->is_in_state = false;
	reverse->error = error;
	reverse->retry_ms =
		reverse->now_ms +
		(error == SYNOD_LIMIT || error == SYNOD_TOO_LARGE ? AGAIN_MS : RETRY_MS);
	forget(reverse);
	synod_watch_close(watch);
}

static void settle(struct reverse *reverse);

void
reverse_hear(struct reverse *reverse, const struct synod_event *event)
{
	if (event->kind == SYNOD_EVENT_STATE) {
		if (!reverse->is_in_state)
			forget(reverse);
		reverse->is_in_state = event->more;
		reverse->is_whole = !event->more;
		for (size_t i = 0; i < event->node_count; i++)
			keep(reverse, event->nodes[i].path, event->nodes[i].data,
			     event->nodes[i].size);
	}
	for (size_t i = 0; event->kind == SYNOD_EVENT_CHANGES && i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		bool is_gone = change->kind == SYNOD_DELETED;

		keep(reverse, change->path, is_gone ? NULL : change->data, change->size);
	}
	if (event->kind == SYNOD_EVENT_END) {
		stop(reverse, event->error);
		settle(reverse);
	}
}

bool
reverse_turn(struct reverse *reverse)
{
	struct heard *heard = NULL;
	size_t count = 0, size = 0;

	if (STAILQ_EMPTY(&reverse->heard) && reverse->is_heard == reverse->is_whole)
		return false;
	while (count < TURN_MAX && size < TURN_SIZE && (heard = take(reverse)) != NULL) {
		set(reverse, heard->path, heard->data, heard->size);
		count++;
		size += heard->size;
		free(heard);
	}
	if (reverse->place_count > REVERSE_RECORDS_MAX)
		stop(reverse, SYNOD_LIMIT);
	else if (reverse->is_whole && STAILQ_EMPTY(&reverse->heard))
		reverse->is_heard = true;
	settle(reverse);
	return !STAILQ_EMPTY(&reverse->heard);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)watch;
	reverse_hear(context, event);
}

static int
open_watch(struct reverse *reverse, struct synod *synod)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.initial = true,
		.with_data = true,
		.allow_stale = true,
		.on_event = on_event,
		.context = reverse,
	};

	if (reverse->watch != NULL)
		return SYNOD_OK;
	if (synod == NULL)
		return SYNOD_NO_MEMORY;
	if (reverse->error != SYNOD_OK && reverse->now_ms < reverse->retry_ms)
		return reverse->error;
	reverse->error = SYNOD_OK;
	return synod_watch_open(synod, "/services", &options, &reverse->watch);
}

/* ---- asking ---- */

static bool
is_listed(const char *const *services, size_t count, const char *service)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(services[i], service) == 0)
			return true;
	return false;
}

static void
tell_services(struct reverse *reverse, const struct reverse_key *key, reverse_told *tell,
              void *context)
{
	char *services[REVERSE_SERVICES_MAX] = {NULL};
	size_t count = 0;

	for (const struct place *place = *near_place(reverse, key);
	     place != NULL && count < REVERSE_SERVICES_MAX; place = place->next_near) {
		char *service;

		if (memcmp(&place->key, key, sizeof *key) != 0)
			continue;
		service = check_strdup(place->name);
		*strchr(service, '/') = '\0';
		if (is_listed((const char *const *)services, count, service))
			free(service);
		else
			services[count++] = service;
	}
	tell(context, SYNOD_OK, (const char *const *)services, count);
	while (count > 0)
		free(services[--count]);
}

/* SYNOD_RETRY: not known yet. */
static int
state_of(const struct reverse *reverse)
{
	return reverse->is_heard ? SYNOD_OK : reverse->error != 0 ? reverse->error : SYNOD_RETRY;
}

/* Tell those for whom there is an answer now. */
static void
settle(struct reverse *reverse)
{
	struct asking *rest = reverse->asking;

	reverse->asking = NULL; /* the callbacks may add to it */
	while (rest != NULL) {
		struct asking *asking = rest;
		int error = state_of(reverse);

		rest = asking->next;
		if (error == SYNOD_RETRY && reverse->now_ms > asking->since_ms + FIRST_MS)
			error = SYNOD_NO_QUORUM;
		if (error == SYNOD_RETRY) {
			asking->next = reverse->asking;
			reverse->asking = asking;
			continue;
		}
		if (error == SYNOD_OK)
			tell_services(reverse, &asking->key, asking->tell, asking->context);
		else
			asking->tell(asking->context, error, NULL, 0);
		free(asking);
	}
}

void
reverse_ask(struct reverse *reverse, struct synod *synod, const struct reverse_key *key,
            uint64_t now_ms, reverse_told *tell, void *context)
{
	struct asking *asking;
	int error;

	reverse->now_ms = reverse->asked_ms = now_ms;
	error = open_watch(reverse, synod);
	if (error == SYNOD_OK)
		error = state_of(reverse);
	if (error == SYNOD_OK) {
		tell_services(reverse, key, tell, context);
	} else if (error != SYNOD_RETRY) {
		tell(context, error, NULL, 0);
	} else {
		asking = check_malloc(sizeof *asking);
		*asking = (struct asking){reverse->asking, *key, tell, context, now_ms};
		reverse->asking = asking;
	}
}

void
reverse_tick(struct reverse *reverse, uint64_t now_ms)
{
	reverse->now_ms = now_ms;
	settle(reverse);
	if (reverse->watch != NULL && now_ms >= reverse->asked_ms + KEPT_MS)
		stop(reverse, SYNOD_OK);
}

void
reverse_free(struct reverse *reverse)
{
	if (reverse == NULL)
		return;
	stop(reverse, SYNOD_CLOSED);
	settle(reverse);
	free(reverse);
}
