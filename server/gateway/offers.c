/* The service cache: the names of all services, and a resolver for each one in use. */
#include "server/gateway/offers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/queue.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

#define SERVICES       "/services"
#define BUCKETS        4096
#define KEPT_MS        600000
#define FIRST_MS       5000 /* until the ensemble has said who is there */
#define RETRY_MS       1000 /* between attempts to open the watch on the names */
#define ENTRIES_MAX    8000 /* below the number of watches that a handle may have */
#define UNVERIFIED_MAX 256  /* pending lookups of names that may not exist or be permitted */
#define NAME_SIZE      64
#define WHY_SIZE       512

struct offer {
	struct offer *next;
	struct entry *entry; /* NULL: nobody has asked for it lately */
	uint64_t state;      /* the last state of the watch on the names that listed it */
	char name[];
};

/* A resolver.  It is the context of its callback, so it outlives its offer until it is closed. */
struct entry {
	TAILQ_ENTRY(entry) link;
	struct offers *offers;
	struct offer *offer; /* NULL: retired */
	struct synod_resolver *resolver;
	uint64_t asked_ms;
	bool is_unverified;
};

TAILQ_HEAD(entry_list, entry);

struct asking {
	struct asking *next;
	offer_told *tell; /* NULL: forgotten */
	void *context;
	uint64_t since_ms;
	char name[];
};

struct offers {
	struct synod *synod;
	struct synod_watch *watch; /* of the services' names */
	bool is_heard;
	bool is_in_state; /* the rest of it follows */
	bool is_direct;   /* the watch has failed: services are looked up by their exact names */
	bool is_closing;
	uint64_t state; /* counts the states of the watch */
	uint64_t retry_ms;
	struct offer *buckets[BUCKETS]; /* by their names in small letters */
	struct entry_list entries;      /* the least recently used first */
	struct entry_list retired;      /* to be closed by the next callback or tick */
	size_t entry_count, unverified_count;
	struct asking *asking;
	uint64_t now_ms;
};

struct offers *
offers_new(void)
{
	struct offers *offers = check_calloc(1, sizeof *offers);

	TAILQ_INIT(&offers->entries);
	TAILQ_INIT(&offers->retired);
	return offers;
}

/* ---- the names ---- */

/* FNV-1a (Fowler, Noll, Vo), of the letters alone: their case is one bit. */
static uint32_t
hash_of(const char *name)
{
	uint32_t hash = 2166136261u;

	for (; *name != '\0'; name++)
		hash = (hash ^ ((uint8_t)*name | 0x20)) * 16777619u;
	return hash;
}

static struct offer **
place_of(struct offers *offers, const char *name)
{
	struct offer **link = &offers->buckets[hash_of(name) % BUCKETS];

	while (*link != NULL && strcmp((*link)->name, name) != 0)
		link = &(*link)->next;
	return link;
}

/* Return the service NAME, or else the first in byte order that differs only in letter case. */
static struct offer *
find(struct offers *offers, const char *name)
{
	struct offer *best = *place_of(offers, name);

	if (best != NULL || offers->is_direct)
		return best;
	for (struct offer *at = offers->buckets[hash_of(name) % BUCKETS]; at != NULL; at = at->next)
		if (strcasecmp(at->name, name) == 0 &&
		    (best == NULL || strcmp(at->name, best->name) < 0))
			best = at;
	return best;
}

static struct offer *
add(struct offers *offers, const char *name)
{
	struct offer **link = place_of(offers, name);

	if (*link == NULL) {
		*link = check_calloc(1, sizeof **link + strlen(name) + 1);
		strcpy((*link)->name, name);
	}
	return *link;
}

static void
set_verified(struct entry *entry)
{
	entry->offers->unverified_count -= entry->is_unverified;
	entry->is_unverified = false;
}

/* Take ENTRY out of use.  Closing its resolver here could run callbacks that change the cache. */
static void
retire(struct entry *entry)
{
	struct offers *offers = entry->offers;

	set_verified(entry);
	entry->offer->entry = NULL;
	entry->offer = NULL;
	TAILQ_REMOVE(&offers->entries, entry, link);
	TAILQ_INSERT_TAIL(&offers->retired, entry, link);
	offers->entry_count--;
}

static void
drop(struct offer **link)
{
	struct offer *offer = *link;

	*link = offer->next;
	if (offer->entry != NULL)
		retire(offer->entry);
	free(offer);
}

/* Retire ENTRY.  In direct mode a name is kept only as long as its resolver. */
static void
evict(struct entry *entry)
{
	if (entry->offers->is_direct)
		drop(place_of(entry->offers, entry->offer->name));
	else
		retire(entry);
}

/* Drop the names that the current state did not list; in direct mode those without a resolver. */
static void
sweep(struct offers *offers)
{
	for (size_t i = 0; i < BUCKETS; i++) {
		struct offer **link = &offers->buckets[i];

		while (*link != NULL) {
			if (offers->is_direct ? (*link)->entry == NULL
			                      : (*link)->state != offers->state)
				drop(link);
			else
				link = &(*link)->next;
		}
	}
}

/* Return the name of the service at PATH, or NULL. */
static const char *
name_in(const char *path)
{
	size_t size = strlen(SERVICES);

	if (strncmp(path, SERVICES, size) != 0 || path[size] != '/')
		return NULL;
	return naming_check_name(path + size + 1) == NULL ? path + size + 1 : NULL;
}

static void settle(struct offers *offers);

static void
take_state(struct offers *offers, const struct synod_event *event)
{
	if (!offers->is_in_state)
		offers->state++;
	offers->is_in_state = event->more;
	offers->is_heard = !event->more;
	offers->is_direct = false;
	for (size_t i = 0; i < event->node_count; i++)
		if (name_in(event->nodes[i].path) != NULL)
			add(offers, name_in(event->nodes[i].path))->state = offers->state;
	if (!event->more)
		sweep(offers);
}

static void
enter_direct_mode(struct offers *offers)
{
	offers->is_heard = offers->is_in_state = false;
	offers->is_direct = true;
	offers->retry_ms = offers->now_ms + RETRY_MS;
	sweep(offers);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct offers *offers = context;

	if (event->kind == SYNOD_EVENT_STATE) {
		take_state(offers, event);
	} else if (event->kind == SYNOD_EVENT_END) {
		offers->watch = NULL;
		synod_watch_close(watch);
		enter_direct_mode(offers);
	}
	for (size_t i = 0; event->kind == SYNOD_EVENT_CHANGES && i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		const char *name = name_in(change->path);

		if (name != NULL && change->kind == SYNOD_CREATED)
			add(offers, name);
		if (name != NULL && change->kind == SYNOD_DELETED &&
		    *place_of(offers, name) != NULL)
			drop(place_of(offers, name));
	}
	settle(offers);
}

static void
watch_names(struct offers *offers)
{
	struct synod_watch_options options = {
		.scope = SYNOD_WATCH_CHILDREN,
		.initial = true,
		.allow_stale = true,
		.on_event = on_event,
		.context = offers,
	};

	if (offers->watch == NULL && offers->now_ms >= offers->retry_ms &&
	    synod_watch_open(offers->synod, SERVICES, &options, &offers->watch) != SYNOD_OK)
		enter_direct_mode(offers);
}

/* ---- resolvers ---- */

/* Outside a callback, this runs the handle's other callbacks, which may call it again. */
static void
close_retired(struct offers *offers)
{
	struct entry *entry;

	while ((entry = TAILQ_FIRST(&offers->retired)) != NULL) {
		TAILQ_REMOVE(&offers->retired, entry, link);
		synod_resolver_close(entry->resolver);
		free(entry);
	}
}

/* Return SYNOD_OK if RESOLVER is following its service, SYNOD_RETRY before that, or its error. */
static int
state_of(struct synod_resolver *resolver)
{
	struct synod_resolver_status status;

	synod_resolver_status(resolver, &status);
	if (status.error != SYNOD_OK)
		return status.error;
	return status.revision != 0 ? SYNOD_OK : SYNOD_RETRY;
}

/* A resolver that has failed is closed, so the next lookup finds out whether the cause is gone. */
static void
on_change(void *context, struct synod_resolver *resolver)
{
	struct entry *entry = context;
	int state = state_of(resolver);

	if (state != SYNOD_RETRY)
		set_verified(entry);
	settle(entry->offers);
	if (state != SYNOD_OK && state != SYNOD_RETRY && entry->offer != NULL)
		evict(entry);
	/* Here closing runs no callbacks, and it keeps pace with the resolvers that are opened. */
	close_retired(entry->offers);
}

static int
open_entry(struct offers *offers, const char *name, struct entry **result)
{
	struct synod_resolver_options options = {.on_change = on_change, .allow_stale = true};
	struct entry *entry;
	int error;

	if (offers->is_direct && offers->unverified_count >= UNVERIFIED_MAX)
		return SYNOD_BUSY;
	entry = check_calloc(1, sizeof *entry);
	options.context = entry;
	error = synod_resolver_open(offers->synod, name, &options, &entry->resolver);
	if (error != SYNOD_OK) {
		free(entry);
		return error;
	}
	entry->offers = offers;
	entry->offer = add(offers, name);
	entry->offer->entry = entry;
	entry->is_unverified = offers->is_direct;
	offers->unverified_count += entry->is_unverified;
	TAILQ_INSERT_TAIL(&offers->entries, entry, link);
	if (++offers->entry_count > ENTRIES_MAX)
		evict(TAILQ_FIRST(&offers->entries));
	*result = entry;
	return SYNOD_OK;
}

/* ---- asking ---- */

/* Find or open the entry for NAME.  SYNOD_RETRY: not known yet. */
static int
look(struct offers *offers, const char *name, struct entry **result)
{
	struct offer *offer = find(offers, name);
	int error = SYNOD_OK;

	*result = offer != NULL ? offer->entry : NULL;
	if (offers->is_closing)
		return SYNOD_CLOSED;
	if (naming_check_name(name) != NULL)
		return SYNOD_NOT_FOUND;
	if (offer == NULL && !offers->is_direct)
		return offers->is_heard ? SYNOD_NOT_FOUND : SYNOD_RETRY;
	if (*result == NULL)
		error = open_entry(offers, offer != NULL ? offer->name : name, result);
	if (error != SYNOD_OK)
		return error == SYNOD_BAD_PATH ? SYNOD_NOT_FOUND : error;
	(*result)->asked_ms = offers->now_ms;
	TAILQ_REMOVE(&offers->entries, *result, link);
	TAILQ_INSERT_TAIL(&offers->entries, *result, link);
	return state_of((*result)->resolver);
}

/* TELL gets copies, because it may call offers_ask(), which may drop the offer. */
static void
report(offer_told *tell, void *context, int error, const char *name, const struct entry *entry)
{
	char stored[NAME_SIZE], why[WHY_SIZE] = "";

	if (entry != NULL) {
		snprintf(stored, sizeof stored, "%s", entry->offer->name);
		if (error != SYNOD_OK)
			synod_resolver_problem(entry->resolver, why, sizeof why);
	}
	tell(context, error, why[0] != '\0' ? why : NULL, entry != NULL ? stored : name,
	     error == SYNOD_OK && entry != NULL ? entry->resolver : NULL);
}

/* Answer the lookups that can be answered now.  The list is detached first, because their
 * callbacks may add to it. */
static void
settle(struct offers *offers)
{
	struct asking *rest = offers->asking;

	offers->asking = NULL;
	while (rest != NULL) {
		struct asking *asking = rest;
		struct entry *entry = NULL;
		int error = SYNOD_CANCELLED;

		rest = asking->next;
		if (asking->tell != NULL)
			error = look(offers, asking->name, &entry);
		if (error == SYNOD_RETRY && offers->now_ms > asking->since_ms + FIRST_MS)
			error = SYNOD_NO_QUORUM;
		if (error == SYNOD_RETRY) {
			asking->next = offers->asking;
			offers->asking = asking;
			continue;
		}
		if (asking->tell != NULL)
			report(asking->tell, asking->context, error, asking->name, entry);
		free(asking);
	}
}

struct asking *
offers_ask(struct offers *offers, struct synod *synod, const char *name, uint64_t now_ms,
           offer_told *tell, void *context)
{
	struct entry *entry = NULL;
	struct asking *asking;
	int error = offers->is_closing ? SYNOD_CLOSED : SYNOD_NO_MEMORY;

	offers->now_ms = now_ms;
	if (synod != NULL && !offers->is_closing) {
		offers->synod = synod;
		watch_names(offers);
		error = look(offers, name, &entry);
	}
	if (error != SYNOD_RETRY) {
		report(tell, context, error, name, entry);
		return NULL;
	}
	asking = check_calloc(1, sizeof *asking + strlen(name) + 1);
	*asking = (struct asking){offers->asking, tell, context, now_ms};
	strcpy(asking->name, name);
	offers->asking = asking;
	return asking;
}

size_t
offers_size(struct offers *offers, const char *name)
{
	const struct offer *offer = find(offers, name);
	struct synod_resolver_status status;

	if (offer == NULL || offer->entry == NULL)
		return SIZE_MAX;
	synod_resolver_status(offer->entry->resolver, &status);
	return status.revision != 0 ? status.instances : SIZE_MAX;
}

void
offers_forget(struct asking *asking)
{
	asking->tell = NULL;
}

void
offers_tick(struct offers *offers, uint64_t now_ms)
{
	struct entry *oldest;

	offers->now_ms = now_ms;
	settle(offers);
	while ((oldest = TAILQ_FIRST(&offers->entries)) != NULL &&
	       now_ms >= oldest->asked_ms + KEPT_MS)
		evict(oldest);
	close_retired(offers);
}

void
offers_free(struct offers *offers)
{
	if (offers == NULL)
		return;
	offers->is_closing = true;
	settle(offers);
	synod_watch_close(offers->watch);
	for (size_t i = 0; i < BUCKETS; i++)
		while (offers->buckets[i] != NULL)
			drop(&offers->buckets[i]);
	close_retired(offers);
	free(offers);
}

/* ---- whom to call ---- */

size_t
offers_select(struct synod_instances *instances, size_t count, offer_test *test,
              const void *argument)
{
	const struct synod_instance **rows = (const struct synod_instance **)instances->instances;
	size_t selected = 0;

	/* Each row holds one reference to its record, so rows are swapped and never overwritten. */
	for (size_t i = 0; i < count; i++) {
		const struct synod_instance *instance = rows[i];

		if (!test(instance, argument))
			continue;
		rows[i] = rows[selected];
		rows[selected++] = instance;
	}
	return selected;
}

static bool
is_not_suspect(const struct synod_instance *instance, const void *argument)
{
	(void)argument;
	return !instance->is_suspect;
}

size_t
offers_select_usable(struct synod_resolver *resolver, struct synod_instances *instances,
                     size_t count)
{
	struct synod_resolver_status status;
	size_t selected;

	synod_resolver_status(resolver, &status);
	if (status.brake_holds)
		return count;
	selected = offers_select(instances, count, is_not_suspect, NULL);
	return selected > 0 ? selected : count;
}

int
offers_usable(struct synod_resolver *resolver, const struct synod_filter *filter,
              struct synod_instances **instances, size_t *count)
{
	int error = synod_resolver_list(resolver, filter, instances);

	if (error == SYNOD_OK)
		*count = offers_select_usable(resolver, *instances, (*instances)->count);
	return error;
}
