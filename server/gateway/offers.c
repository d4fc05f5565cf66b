/* Keeps what is known of services. */
#include "server/gateway/offers.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "shared/check.h"
#include "shared/error.h"

#define SERVICES "/services"
#define BUCKETS  4096
#define KEPT_MS  600000
#define FIRST_MS 5000 /* until the ensemble has said who is there */

struct offer {
	struct offer *next;
	struct synod_resolver *resolver; /* NULL: nobody has asked for it lately */
	uint64_t asked_ms;
	char name[];
};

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
	int error;                      /* why the watch has ended */
	bool is_in_state;               /* the rest of it follows */
	struct offer *buckets[BUCKETS]; /* by their names in small letters */
	struct asking *asking;
	uint64_t now_ms;
};

struct offers *
offers_new(void)
{
	return check_calloc(1, sizeof(struct offers));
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

	while (*link != NULL && strcasecmp((*link)->name, name) != 0)
		link = &(*link)->next;
	return link;
}

static void
add(struct offers *offers, const char *name)
{
	struct offer **link = place_of(offers, name);

	if (*link != NULL)
		return;
	*link = check_calloc(1, sizeof **link + strlen(name) + 1);
	strcpy((*link)->name, name);
}

static void
drop(struct offer **link)
{
	struct offer *offer = *link;

	*link = offer->next;
	synod_resolver_close(offer->resolver);
	free(offer);
}

static void
drop_all(struct offers *offers)
{
	for (size_t i = 0; i < BUCKETS; i++)
		while (offers->buckets[i] != NULL)
			drop(&offers->buckets[i]);
}

static const char *
name_in(const char *path)
{
	size_t size = strlen(SERVICES);

	return strncmp(path, SERVICES, size) == 0 && path[size] == '/' ? path + size + 1 : NULL;
}

static void settle(struct offers *offers);

static void
take_state(struct offers *offers, const struct synod_event *event)
{
	if (!offers->is_in_state)
		drop_all(offers);
	offers->is_in_state = event->more;
	for (size_t i = 0; i < event->node_count; i++)
		if (name_in(event->nodes[i].path) != NULL)
			add(offers, name_in(event->nodes[i].path));
	offers->is_heard = !event->more;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct offers *offers = context;

	if (event->kind == SYNOD_EVENT_STATE) {
		take_state(offers, event);
	} else if (event->kind == SYNOD_EVENT_END) {
		offers->error = event->error;
		synod_watch_close(watch);
		offers->watch = NULL;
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

static int
listen(struct offers *offers, struct synod *synod)
{
	struct synod_watch_options options = {
		.scope = SYNOD_WATCH_CHILDREN,
		.initial = true,
		.on_event = on_event,
		.context = offers,
	};

	if (offers->watch != NULL)
		return SYNOD_OK;
	if (synod == NULL)
		return SYNOD_NO_MEMORY;
	offers->synod = synod;
	offers->error = SYNOD_OK;
	return synod_watch_open(synod, SERVICES, &options, &offers->watch);
}

/* ---- asking ---- */

static void
on_change(void *context, struct synod_resolver *resolver)
{
	(void)resolver;
	settle(context);
}

static bool
is_heard(struct synod_resolver *resolver)
{
	struct synod_resolver_status status;

	synod_resolver_status(resolver, &status);
	return status.revision != 0;
}

/* SYNOD_RETRY: not known yet. */
static int
look(struct offers *offers, const char *name, struct offer **result)
{
	struct synod_resolver_options options = {.on_change = on_change, .context = offers};
	struct offer *offer = *place_of(offers, name);
	int error = SYNOD_OK;

	*result = offer;
	if (offer == NULL)
		return offers->is_heard ? SYNOD_NOT_FOUND
		       : offers->error  ? offers->error
		                        : SYNOD_RETRY;
	offer->asked_ms = offers->now_ms;
	if (offer->resolver == NULL)
		error = synod_resolver_open(offers->synod, offer->name, &options, &offer->resolver);
	if (error != SYNOD_OK)
		return error;
	return is_heard(offer->resolver) ? SYNOD_OK : SYNOD_RETRY;
}

static void
tell(struct asking *asking, int error, const struct offer *offer)
{
	if (asking->tell != NULL)
		asking->tell(asking->context, error, offer != NULL ? offer->name : asking->name,
		             error == SYNOD_OK ? offer->resolver : NULL);
	free(asking);
}

/* Tell those for whom there is an answer now. */
static void
settle(struct offers *offers)
{
	struct asking **link = &offers->asking;

	while (*link != NULL) {
		struct asking *asking = *link;
		struct offer *offer = NULL;
		int error = SYNOD_CANCELLED;

		if (asking->tell != NULL)
			error = look(offers, asking->name, &offer);
		if (error == SYNOD_RETRY && offers->now_ms > asking->since_ms + FIRST_MS)
			error = SYNOD_NO_QUORUM;
		if (error == SYNOD_RETRY) {
			link = &asking->next;
			continue;
		}
		*link = asking->next;
		tell(asking, error, offer);
	}
}

struct asking *
offers_ask(struct offers *offers, struct synod *synod, const char *name, uint64_t now_ms,
           offer_told *tell_it, void *context)
{
	struct offer *offer = NULL;
	struct asking *asking;
	int error;

	offers->now_ms = now_ms;
	error = listen(offers, synod);
	if (error == SYNOD_OK)
		error = look(offers, name, &offer);
	if (error != SYNOD_RETRY) {
		tell_it(context, error, offer != NULL ? offer->name : name,
		        error == SYNOD_OK ? offer->resolver : NULL);
		return NULL;
	}
	asking = check_calloc(1, sizeof *asking + strlen(name) + 1);
	*asking = (struct asking){offers->asking, tell_it, context, now_ms};
	strcpy(asking->name, name);
	offers->asking = asking;
	return asking;
}

size_t
offers_size(struct offers *offers, const char *name)
{
	const struct offer *offer = *place_of(offers, name);
	struct synod_resolver_status status;

	if (offer == NULL || offer->resolver == NULL)
		return SIZE_MAX;
	synod_resolver_status(offer->resolver, &status);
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
	offers->now_ms = now_ms;
	settle(offers);
	for (size_t i = 0; i < BUCKETS; i++)
		for (struct offer *offer = offers->buckets[i]; offer != NULL; offer = offer->next) {
			if (offer->resolver == NULL || now_ms < offer->asked_ms + KEPT_MS)
				continue;
			synod_resolver_close(offer->resolver);
			offer->resolver = NULL;
		}
}

void
offers_free(struct offers *offers)
{
	if (offers == NULL)
		return;
	while (offers->asking != NULL) {
		struct asking *asking = offers->asking;

		offers->asking = asking->next;
		tell(asking, SYNOD_CLOSED, NULL);
	}
	drop_all(offers);
	synod_watch_close(offers->watch);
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
