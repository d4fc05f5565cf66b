/* The catalogue: instances found by their ids, and who of them is usable. */
#include "client/discovery/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "client/record/check_result.h"
#include "shared/protocol/protocol.h"

void
catalog_init(struct catalog *catalog, const char *service, const struct synod_filter *filter)
{
	*catalog = (struct catalog){.filter = filter, .brake = brake_setting_of(NULL)};
	record_path(catalog->path, service, NULL);
	catalog->path_size = strlen(catalog->path);
	TAILQ_INIT(&catalog->absent);
	catalog->update.suspect_epoch = 1;
	catalog->update_end = &catalog->update.changes;
}

/* ---- instances ---- */

static void
instance_clear(struct instance *instance)
{
	target_release(instance->target);
	record_release(instance->record);
	instance->target = NULL;
	instance->record = NULL;
	instance->is_match = false;
}

static void
instance_free(struct instance *instance)
{
	instance_clear(instance);
	record_release(instance->listed);
	health_release(instance->health);
	free(instance);
}

static struct instance *
instance_new(const char *id, uint64_t now_ms)
{
	size_t size = strlen(id) + 1;
	struct instance *instance = calloc(1, sizeof *instance + size);

	if (instance == NULL)
		return NULL;
	memcpy(instance->id, id, size);
	instance->health = health_new(now_ms);
	if (instance->health == NULL) {
		free(instance);
		return NULL;
	}
	return instance;
}

static struct instance *
instance_of(const struct ordered_node *node)
{
	return ORDERED_ITEM(node, struct instance, by_id);
}

static int
compare_ids(const struct ordered_node *a, const struct ordered_node *b)
{
	return strcmp(instance_of(a)->id, instance_of(b)->id);
}

struct traversal {
	void (*visit)(void *context, struct instance *instance);
	void *context;
};

static void
visit_node(void *context, struct ordered_node *node)
{
	const struct traversal *traversal = context;

	traversal->visit(traversal->context, instance_of(node));
}

void
catalog_each(const struct catalog *catalog, void (*visit)(void *context, struct instance *instance),
             void *context)
{
	ordered_each(catalog->known, visit_node, &(struct traversal){visit, context});
}

static void
free_node(void *context, struct ordered_node *node)
{
	(void)context;
	instance_free(instance_of(node));
}

void
catalog_fini(struct catalog *catalog)
{
	ordered_each(catalog->known, free_node, NULL);
	hash_map_fini(&catalog->by_hash);
}

static struct instance *
find_known(const struct catalog *catalog, const char *id)
{
	HASH_MAP_EACH_MATCH (entry, &catalog->by_hash, hash_bytes(slice_of(id))) {
		struct instance *instance = HASH_ITEM(entry, struct instance, by_hash);

		if (strcmp(id, instance->id) == 0)
			return instance;
	}
	return NULL;
}

static void
begin_absence(struct catalog *catalog, struct instance *instance, uint64_t now_ms)
{
	instance->is_present = false;
	instance->gone_ms = now_ms;
	TAILQ_INSERT_TAIL(&catalog->absent, instance, absence);
	catalog->absent_count++;
}

static void
end_absence(struct catalog *catalog, struct instance *instance)
{
	TAILQ_REMOVE(&catalog->absent, instance, absence);
	catalog->absent_count--;
}

/* The instance of ID, new if there is none; NULL when memory ran out. */
static struct instance *
know(struct catalog *catalog, const char *id, uint64_t now_ms)
{
	struct instance *instance = find_known(catalog, id);

	if (instance != NULL)
		return instance;
	instance = instance_new(id, now_ms);
	if (instance == NULL)
		return NULL;
	ordered_insert(&catalog->known, &instance->by_id, compare_ids);
	hash_map_insert(&catalog->by_hash, &instance->by_hash, hash_bytes(slice_of(id)));
	catalog->known_count++;
	begin_absence(catalog, instance, now_ms);
	return instance;
}

struct instance *
catalog_find(const struct catalog *catalog, const char *id)
{
	struct instance *instance = find_known(catalog, id);

	return instance != NULL && instance->is_present ? instance : NULL;
}

struct instance *
catalog_find_listed(const struct catalog *catalog, const char *id)
{
	struct instance *instance = find_known(catalog, id);

	return instance != NULL && instance->change.is_present ? instance : NULL;
}

static void
mark_changed(struct catalog *catalog, struct instance *instance)
{
	if (instance->is_changed)
		return;
	instance->is_changed = true;
	instance->change.next = NULL;
	*catalog->update_end = &instance->change;
	catalog->update_end = &instance->change.next;
}

/* ---- what the ensemble says ---- */

/* What it says of an instance besides the record. */
struct said {
	bool is_suspect;
	uint64_t owner;
	uint64_t created;
	uint64_t modified;
};

/* Complete and retain RECORD, which must not be shared yet. */
static int
set_record(struct catalog *catalog, struct instance *instance, struct record *record,
           const struct said *said)
{
	struct target *target = record != NULL ? target_new(record, instance->health) : NULL;

	if (target == NULL)
		return SYNOD_NO_MEMORY;
	record->instance.is_suspect = said->is_suspect;
	record->instance.owner = said->owner;
	record->instance.created = said->created;
	record->instance.modified = said->modified;
	record_retain(record);
	instance_clear(instance);
	instance->record = record;
	instance->target = target;
	instance->is_match = record_matches(record, catalog->filter);
	return SYNOD_OK;
}

static void
set_presence(struct catalog *catalog, struct instance *instance, const struct said *said)
{
	mark_changed(catalog, instance);
	if (!instance->is_present)
		end_absence(catalog, instance);
	instance->is_present = true;
	instance->is_suspect = said->is_suspect;
	instance->created = said->created;
}

static void
remove_instance(struct catalog *catalog, struct instance *instance, uint64_t now_ms)
{
	if (!instance->is_present)
		return;
	instance_clear(instance);
	instance->is_suspect = false;
	begin_absence(catalog, instance, now_ms);
	mark_changed(catalog, instance);
}

/* DATA is what the node holds now. */
static int
set_data(struct catalog *catalog, struct instance *instance, const void *data, size_t size,
         const struct said *said, uint64_t now_ms)
{
	struct decoded_record decoded;
	int error = record_decode_native(instance->id, (struct slice){data, size}, &decoded)
	                    ? SYNOD_OK
	                    : SYNOD_NO_MEMORY;

	if (error == SYNOD_OK && decoded.is_well_formed &&
	    instance_is_dormant(&decoded.record->instance)) {
		decoded_record_fini(&decoded);
		remove_instance(catalog, instance, now_ms);
		return SYNOD_OK;
	}
	if (error == SYNOD_OK && decoded.is_valid) {
		error = set_record(catalog, instance, decoded.record, said);
	} else if (error == SYNOD_OK) {
		instance_clear(instance);
		instance->is_foreign = decoded.is_well_formed;
	}
	decoded_record_fini(&decoded);
	if (error == SYNOD_OK)
		set_presence(catalog, instance, said);
	return error;
}

/* Other things are said of the data that is known. */
static int
set_said(struct catalog *catalog, struct instance *instance, const struct said *said)
{
	int error = SYNOD_OK;

	if (instance->record != NULL) {
		struct record *record = record_copy(&instance->record->instance);

		error = set_record(catalog, instance, record, said);
		record_release(record);
	}
	if (error == SYNOD_OK)
		set_presence(catalog, instance, said);
	return error;
}

bool
catalog_is_service(const struct catalog *catalog, const char *path)
{
	return strcmp(path, catalog->path) == 0;
}

void
catalog_set_service(struct catalog *catalog, const struct synod_stat *stat)
{
	catalog->brake = brake_setting_of(stat);
}

void
catalog_state_begin(struct catalog *catalog)
{
	catalog->state++;
}

int
catalog_state_add(struct catalog *catalog, const char *id, const struct synod_node *node,
                  uint64_t now_ms)
{
	const struct said said = {
		.is_suspect = node->stat.kind == SYNOD_SUSPECT,
		.owner = node->stat.owner,
		.created = node->stat.created,
		.modified = node->stat.modified,
	};
	struct instance *instance = know(catalog, id, now_ms);

	if (instance == NULL)
		return SYNOD_NO_MEMORY;
	instance->state = catalog->state;
	return set_data(catalog, instance, node->data, node->size, &said, now_ms);
}

struct sweep {
	struct catalog *catalog;
	uint64_t now_ms;
};

static void
remove_unless_in_state(void *context, struct instance *instance)
{
	const struct sweep *sweep = context;

	if (instance->state != sweep->catalog->state)
		remove_instance(sweep->catalog, instance, sweep->now_ms);
}

void
catalog_state_end(struct catalog *catalog, uint64_t now_ms)
{
	catalog_each(catalog, remove_unless_in_state, &(struct sweep){catalog, now_ms});
}

int
catalog_change(struct catalog *catalog, const struct synod_change *change, uint64_t now_ms)
{
	const char *id = change->path + catalog->path_size + 1;
	bool becomes_suspect =
		change->kind == SYNOD_MODIFIED && change->cause == SYNOD_CAUSE_EXPIRED;
	struct said said = {.owner = change->owner, .modified = change->revision};
	struct instance *instance;

	if (change->kind == SYNOD_GRANTED)
		return SYNOD_OK; /* of locks */
	if (change->kind == SYNOD_DELETED) {
		instance = catalog_find(catalog, id);
		if (instance != NULL)
			remove_instance(catalog, instance, now_ms);
		return SYNOD_OK;
	}
	instance = know(catalog, id, now_ms);
	if (instance == NULL)
		return SYNOD_NO_MEMORY;
	said.created = change->kind == SYNOD_CREATED || instance->created == 0 ? change->revision
	                                                                       : instance->created;
	/* Whoever only writes to a suspect does not take it over. */
	said.is_suspect = becomes_suspect || (change->kind == SYNOD_MODIFIED &&
	                                      instance->is_suspect && change->owner == 0);
	if (becomes_suspect && instance->is_present)
		return set_said(catalog, instance, &said); /* its data is what it was */
	return set_data(catalog, instance, change->data, change->size, &said, now_ms);
}

/* ---- who is usable ---- */

static bool
is_silent(const struct instance *instance)
{
	return instance->is_suspect ||
	       (instance->record != NULL && instance_is_fallback(&instance->record->instance));
}

static enum liveness
liveness_of(const struct instance *instance)
{
	return instance->record != NULL ? instance_liveness(&instance->record->instance)
	                                : LIVENESS_FAILED;
}

/* Replace what the last choice counted for INSTANCE. */
static void
recount(struct catalog *catalog, const struct instance *instance)
{
	if (instance->change.is_present)
		service_counts_add(&catalog->counts, instance->last_liveness, instance->was_suspect,
		                   SIZE_MAX);
	catalog->malformed -= instance->was_malformed;
	catalog->match_counts[instance->was_silent] -= instance->was_match;
	if (instance->is_present)
		service_counts_add(&catalog->counts, liveness_of(instance), instance->is_suspect,
		                   1);
	catalog->malformed += instance_is_malformed(instance);
	catalog->match_counts[is_silent(instance)] += instance->is_match;
}

/* Return when INSTANCE became usable, or NOW_MS if it was not usable after the update LAST. */
static uint64_t
usable_since_ms(const struct instance *instance, const struct slate_update *last, uint64_t now_ms)
{
	if (!instance->was_match || (instance->was_silent && !last->with_suspects))
		return now_ms;
	if (instance->was_silent && instance->change.suspect_epoch != last->suspect_epoch)
		return last->suspects_since_ms;
	return instance->health->since_ms;
}

static void
describe(struct instance *instance, uint32_t suspect_epoch)
{
	if (instance->record != NULL)
		record_retain(instance->record);
	record_release(instance->listed);
	instance->listed = instance->record;
	instance->was_suspect = instance->is_suspect;
	instance->was_silent = is_silent(instance);
	instance->last_liveness = liveness_of(instance);
	instance->was_match = instance->is_match;
	instance->was_malformed = instance_is_malformed(instance);
	instance->change.health = instance->health;
	instance->change.target = instance->is_match ? instance->target : NULL;
	instance->change.suspect_epoch = instance->was_silent ? suspect_epoch : 0;
	instance->change.is_present = instance->is_present;
}

static void
decide_on_suspects(struct catalog *catalog, uint64_t now_ms)
{
	const struct service_counts counts = catalog->counts;
	struct slate_update *update = &catalog->update;
	bool with_suspects = service_uses_kept(counts, catalog->brake);

	catalog->brake_holds =
		brake_holds(counts.suspects, counts.instances, catalog->brake.percent);
	if (with_suspects && !update->with_suspects) {
		update->suspect_epoch = update->suspect_epoch % UINT32_MAX + 1;
		update->suspects_since_ms = now_ms;
	}
	update->with_suspects = with_suspects;
	catalog->chosen_count =
		catalog->match_counts[false] + (with_suspects ? catalog->match_counts[true] : 0);
}

void
catalog_choose(struct catalog *catalog, uint64_t now_ms)
{
	const struct slate_update last = catalog->update;

	for (struct slate_change *change = last.changes; change != NULL; change = change->next)
		recount(catalog, instance_of_change(change));
	decide_on_suspects(catalog, now_ms);
	for (struct slate_change *change = last.changes; change != NULL; change = change->next) {
		struct instance *instance = instance_of_change(change);

		instance->health->since_ms = usable_since_ms(instance, &last, now_ms);
		describe(instance, catalog->update.suspect_epoch);
	}
}

/* Of those that are gone: not for ever, and not all. */
static void
forget_absent(struct catalog *catalog, uint64_t now_ms)
{
	struct instance *oldest = TAILQ_FIRST(&catalog->absent);

	while (oldest != NULL && (catalog->absent_count > CATALOG_ABSENCE_MAX ||
	                          now_ms >= oldest->gone_ms + CATALOG_ABSENCE_MS)) {
		struct instance *next = TAILQ_NEXT(oldest, absence);

		end_absence(catalog, oldest);
		ordered_remove(&catalog->known, &oldest->by_id, compare_ids);
		hash_map_remove(&catalog->by_hash, &oldest->by_hash);
		catalog->known_count--;
		instance_free(oldest);
		oldest = next;
	}
}

void
catalog_commit(struct catalog *catalog, uint64_t now_ms)
{
	for (struct slate_change *change = catalog->update.changes; change != NULL;
	     change = change->next)
		instance_of_change(change)->is_changed = false;
	catalog->update.changes = NULL;
	catalog->update_end = &catalog->update.changes;
	forget_absent(catalog, now_ms);
}
