/*
 * The catalogue of a service: its instances as the ensemble tells them.
 *
 * In the order of ids.  What has been seen of an instance (its breaker, its calls in
 * progress) is kept for a while after it is gone, so that one that flaps does not
 * come back with a clean record.
 *
 * A state is read in parts, and replaces what was known with the last of them.
 *
 * Changed instances are collected in an update for the picker.  Except for a state,
 * nothing visits all instances.  To the picker, every silent instance is a suspect.
 *
 * One thread at a time; nothing outside is called.
 */
#ifndef CLIENT_DISCOVERY_CATALOG_H
#define CLIENT_DISCOVERY_CATALOG_H

#include <sys/queue.h>

#include "client/discovery/balance/balance.h"
#include "client/record/usable.h"
#include "shared/base/hash_map.h"

/* How long an instance that is gone is remembered, and how many of them are. */
#define CATALOG_ABSENCE_MS  60000
#define CATALOG_ABSENCE_MAX 10000

struct instance {
	struct record *record; /* NULL: gone, malformed, or only for other protocols */
	struct record *listed; /* the record as of the last catalog_choose(), which lists return */
	struct target *target; /* of the record */
	struct health *health;
	uint64_t state;   /* the last one that had it */
	uint64_t gone_ms; /* when it went */
	uint64_t created; /* revision */
	bool is_present;  /* false: gone, and only its health is kept */
	bool is_suspect;
	bool is_foreign;    /* without a record, but not malformed */
	bool is_match;      /* satisfies the filter */
	bool is_changed;    /* CHANGE is in the catalog's update */
	bool was_malformed; /* this and the next four: as of the last catalog_choose() */
	bool was_suspect;
	bool was_match;
	bool was_silent;
	enum liveness last_liveness;
	struct slate_change change;
	TAILQ_ENTRY(instance) absence; /* unless it is present */
	struct ordered_node by_id;
	struct hash_entry by_hash;
	char id[];
};

static inline bool
instance_is_malformed(const struct instance *instance)
{
	return instance->is_present && instance->record == NULL && !instance->is_foreign;
}

static inline struct instance *
instance_of_change(struct slate_change *change)
{
	return (struct instance *)((char *)change - offsetof(struct instance, change));
}

struct catalog {
	char path[SERVICE_PATH_SIZE];
	size_t path_size;
	const struct synod_filter *filter;
	struct ordered_node *known; /* by id; those that are gone, too */
	struct hash_map by_hash;    /* the same, for lookups */
	size_t known_count;
	TAILQ_HEAD(absent_list, instance) absent; /* the oldest absence first */
	size_t absent_count;
	struct slate_update update; /* since the last catalog_commit() */
	struct slate_change **update_end;
	size_t match_counts[2]; /* of the last choice: other instances, and silent ones */
	size_t chosen_count;
	uint64_t state; /* so many have begun */
	struct brake_setting brake;
	struct service_counts counts; /* this and the next two: of the last choice */
	size_t malformed;
	bool brake_holds;
};

/* FILTER must outlive it; NULL: everything matches. */
void catalog_init(struct catalog *catalog, const char *service, const struct synod_filter *filter);
void catalog_fini(struct catalog *catalog);

/* Is it the service itself, and not an instance? */
bool catalog_is_service(const struct catalog *catalog, const char *path);

/* The service's node has, or does not have, a share of suspects of its own; NULL: there is none. */
void catalog_set_service(struct catalog *catalog, const struct synod_stat *stat);

/* A state begins, is told node by node, and is complete. */
void catalog_state_begin(struct catalog *catalog);
int catalog_state_add(struct catalog *catalog, const char *id, const struct synod_node *node,
                      uint64_t now_ms);
void catalog_state_end(struct catalog *catalog, uint64_t now_ms);

/* SYNOD_OK or NO_MEMORY (here and above): then read a state. */
int catalog_change(struct catalog *catalog, const struct synod_change *change, uint64_t now_ms);

/* Decide which instances are usable, and complete catalog->update and the counts. */
void catalog_choose(struct catalog *catalog, uint64_t now_ms);

/* The update has been applied: begin the next one, and forget long absences. */
void catalog_commit(struct catalog *catalog, uint64_t now_ms);

/* Call VISIT for each instance, including absent ones, in the order of the ids. */
void catalog_each(const struct catalog *catalog,
                  void (*visit)(void *context, struct instance *instance), void *context);

/* The instance of ID, or NULL.  One that is gone is none. */
struct instance *catalog_find(const struct catalog *catalog, const char *id);
/* The same as of the last catalog_choose(). */
struct instance *catalog_find_listed(const struct catalog *catalog, const char *id);

#endif
