/* Maintains the reverse index from a watch on all service records. */
#include "server/gateway/dns/reverse.h"

#include <arpa/inet.h>
#include <cjson/cJSON.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"

#define SERVICES           "/services/"
#define IDLE_MS            600000
#define LOAD_TIMEOUT_MS    5000
#define RETRY_TOO_LARGE_MS 60000
#define RETRY_MS           1000 /* after any other failure */
#define BATCH_RECORDS      500
#define BATCH_BYTES        65536

/* An indexed instance.  `name` is SERVICE/ID. */
struct record {
	struct hash_entry by_name, by_address;
	struct reverse_key key;
	char name[];
};

/* A change that has been received but not yet indexed. */
struct queued {
	STAILQ_ENTRY(queued) next;
	size_t size;
	char *data; /* NULL if the record was deleted */
	char path[];
};

struct lookup {
	struct lookup *next;
	struct reverse_key key;
	reverse_callback *callback;
	void *context;
	uint64_t since_ms;
};

struct reverse {
	struct synod_watch *watch;
	STAILQ_HEAD(, queued) queue;
	bool is_receiving; /* more of the initial state follows */
	bool is_received;  /* the whole initial state has arrived */
	bool is_loaded;    /* and has been indexed */
	int error;         /* why the watch ended */
	uint64_t retry_ms; /* when the watch may be reopened */
	uint64_t used_ms;
	uint64_t now_ms;
	struct hash_map by_name, by_address;
	struct lookup *lookups; /* pending */
};

bool
reverse_key_parse(const char *text, struct reverse_key *key)
{
	*key = (struct reverse_key){{[10] = 0xff, [11] = 0xff}};
	return inet_pton(AF_INET, text, key->bytes + 12) == 1 ||
	       inet_pton(AF_INET6, text, key->bytes) == 1;
}

struct reverse *
reverse_new(void)
{
	struct reverse *reverse = check_calloc(1, sizeof *reverse);

	STAILQ_INIT(&reverse->queue);
	return reverse;
}

/* ---- the index ---- */

static uint64_t
hash_address(const struct reverse_key *key)
{
	return hash_bytes((struct slice){key->bytes, sizeof key->bytes});
}

static void
remove_record(struct reverse *reverse, struct record *record)
{
	hash_map_remove(&reverse->by_name, &record->by_name);
	hash_map_remove(&reverse->by_address, &record->by_address);
	free(record);
}

static void
add_record(struct reverse *reverse, const char *name, const struct reverse_key *key)
{
	size_t size = strlen(name) + 1;
	struct record *record = check_malloc(sizeof *record + size);

	record->key = *key;
	memcpy(record->name, name, size);
	hash_map_insert(&reverse->by_name, &record->by_name, hash_bytes(slice_of(name)));
	hash_map_insert(&reverse->by_address, &record->by_address, hash_address(key));
}

static bool
parse_address(const void *data, size_t size, struct reverse_key *key)
{
	cJSON *record = data != NULL ? cJSON_ParseWithLength(data, size) : NULL;
	const char *address = cJSON_GetStringValue(cJSON_GetObjectItem(record, "address"));
	bool has_ip = address != NULL && reverse_key_parse(address, key);

	cJSON_Delete(record);
	return has_ip;
}

/* Index the new DATA of PATH, or remove PATH if DATA is NULL. */
static void
update_record(struct reverse *reverse, const char *path, const void *data, size_t size)
{
	size_t begin = strlen(SERVICES);
	const char *name = path + begin;
	struct reverse_key key;

	if (strncmp(path, SERVICES, begin) != 0 || strchr(name, '/') == NULL)
		return;
	HASH_MAP_EACH_MATCH (entry, &reverse->by_name, hash_bytes(slice_of(name))) {
		struct record *record = HASH_ITEM(entry, struct record, by_name);

		if (strcmp(record->name, name) == 0) {
			remove_record(reverse, record);
			break;
		}
	}
	if (parse_address(data, size, &key))
		add_record(reverse, name, &key);
}

/* ---- the watch ---- */

static void
enqueue(struct reverse *reverse, const char *path, const void *data, size_t size)
{
	size_t path_size = strlen(path) + 1;
	struct queued *queued =
		check_malloc(sizeof *queued + path_size + (data != NULL ? size : 0));

	queued->size = data != NULL ? size : 0;
	queued->data = data != NULL ? queued->path + path_size : NULL;
	memcpy(queued->path, path, path_size);
	if (queued->size > 0)
		memcpy(queued->data, data, size);
	STAILQ_INSERT_TAIL(&reverse->queue, queued, next);
}

static struct queued *
dequeue(struct reverse *reverse)
{
	struct queued *queued = STAILQ_FIRST(&reverse->queue);

	if (queued != NULL)
		STAILQ_REMOVE_HEAD(&reverse->queue, next);
	return queued;
}

static void
clear(struct reverse *reverse)
{
	struct queued *queued;

	while ((queued = dequeue(reverse)) != NULL)
		free(queued);
	HASH_MAP_EACH (entry, &reverse->by_name)
		free(HASH_ITEM(entry, struct record, by_name));
	hash_map_fini(&reverse->by_name);
	hash_map_fini(&reverse->by_address);
	reverse->is_loaded = reverse->is_received = false;
}

static void
stop(struct reverse *reverse, int error)
{
	struct synod_watch *watch = reverse->watch;

	reverse->watch = NULL;
	reverse->is_receiving = false;
	reverse->error = error;
	reverse->retry_ms =
		reverse->now_ms +
		(error == SYNOD_LIMIT || error == SYNOD_TOO_LARGE ? RETRY_TOO_LARGE_MS : RETRY_MS);
	clear(reverse);
	synod_watch_close(watch);
}

static void complete_lookups(struct reverse *reverse);

void
reverse_queue_event(struct reverse *reverse, const struct synod_event *event)
{
	if (event->kind == SYNOD_EVENT_STATE) {
		if (!reverse->is_receiving)
			clear(reverse);
		reverse->is_receiving = event->more;
		reverse->is_received = !event->more;
		for (size_t i = 0; i < event->node_count; i++)
			enqueue(reverse, event->nodes[i].path, event->nodes[i].data,
			        event->nodes[i].size);
	}
	for (size_t i = 0; event->kind == SYNOD_EVENT_CHANGES && i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		bool is_gone = change->kind == SYNOD_DELETED;

		enqueue(reverse, change->path, is_gone ? NULL : change->data, change->size);
	}
	if (event->kind == SYNOD_EVENT_END) {
		stop(reverse, event->error);
		complete_lookups(reverse);
	}
}

bool
reverse_process(struct reverse *reverse)
{
	struct queued *queued = NULL;
	size_t count = 0, size = 0;

	if (STAILQ_EMPTY(&reverse->queue) && reverse->is_loaded == reverse->is_received)
		return false;
	while (count < BATCH_RECORDS && size < BATCH_BYTES && (queued = dequeue(reverse)) != NULL) {
		update_record(reverse, queued->path, queued->data, queued->size);
		count++;
		size += queued->size;
		free(queued);
	}
	if (reverse->by_name.count > REVERSE_RECORDS_MAX)
		stop(reverse, SYNOD_LIMIT);
	else if (reverse->is_received && STAILQ_EMPTY(&reverse->queue))
		reverse->is_loaded = true;
	complete_lookups(reverse);
	return !STAILQ_EMPTY(&reverse->queue);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)watch;
	reverse_queue_event(context, event);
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

/* ---- lookups ---- */

static bool
is_listed(const char *const *services, size_t count, const char *service)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(services[i], service) == 0)
			return true;
	return false;
}

static void
report_services(struct reverse *reverse, const struct reverse_key *key, reverse_callback *callback,
                void *context)
{
	char *services[REVERSE_SERVICES_MAX] = {NULL};
	size_t count = 0;

	HASH_MAP_EACH_MATCH (entry, &reverse->by_address, hash_address(key)) {
		const struct record *record = HASH_ITEM(entry, struct record, by_address);
		char *service;

		if (count == REVERSE_SERVICES_MAX)
			break;
		if (memcmp(&record->key, key, sizeof *key) != 0)
			continue;
		service = check_strdup(record->name);
		*strchr(service, '/') = '\0';
		if (is_listed((const char *const *)services, count, service))
			free(service);
		else
			services[count++] = service;
	}
	callback(context, SYNOD_OK, (const char *const *)services, count);
	while (count > 0)
		free(services[--count]);
}

/* Return SYNOD_RETRY while the index is loading. */
static int
state_of(const struct reverse *reverse)
{
	return reverse->is_loaded ? SYNOD_OK : reverse->error != 0 ? reverse->error : SYNOD_RETRY;
}

/* Complete the pending lookups that have a result or have timed out. */
static void
complete_lookups(struct reverse *reverse)
{
	struct lookup *rest = reverse->lookups;

	reverse->lookups = NULL; /* the callbacks may add to it */
	while (rest != NULL) {
		struct lookup *lookup = rest;
		int error = state_of(reverse);

		rest = lookup->next;
		if (error == SYNOD_RETRY && reverse->now_ms > lookup->since_ms + LOAD_TIMEOUT_MS)
			error = SYNOD_NO_QUORUM;
		if (error == SYNOD_RETRY) {
			lookup->next = reverse->lookups;
			reverse->lookups = lookup;
			continue;
		}
		if (error == SYNOD_OK)
			report_services(reverse, &lookup->key, lookup->callback, lookup->context);
		else
			lookup->callback(lookup->context, error, NULL, 0);
		free(lookup);
	}
}

void
reverse_lookup(struct reverse *reverse, struct synod *synod, const struct reverse_key *key,
               uint64_t now_ms, reverse_callback *callback, void *context)
{
	struct lookup *lookup;
	int error;

	reverse->now_ms = reverse->used_ms = now_ms;
	error = open_watch(reverse, synod);
	if (error == SYNOD_OK)
		error = state_of(reverse);
	if (error == SYNOD_OK) {
		report_services(reverse, key, callback, context);
	} else if (error != SYNOD_RETRY) {
		callback(context, error, NULL, 0);
	} else {
		lookup = check_malloc(sizeof *lookup);
		*lookup = (struct lookup){reverse->lookups, *key, callback, context, now_ms};
		reverse->lookups = lookup;
	}
}

void
reverse_tick(struct reverse *reverse, uint64_t now_ms)
{
	reverse->now_ms = now_ms;
	complete_lookups(reverse);
	if (reverse->watch != NULL && now_ms >= reverse->used_ms + IDLE_MS)
		stop(reverse, SYNOD_OK);
}

void
reverse_free(struct reverse *reverse)
{
	if (reverse == NULL)
		return;
	stop(reverse, SYNOD_CLOSED);
	complete_lookups(reverse);
	free(reverse);
}
