/* Tells a new registration at an address and port from a session that has returned. */
#include "server/health/successors.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/record/port_sharers.h"
#include "server/health/decision.h"
#include "shared/base/check.h"

#define EXPIRED_MAX 100000

struct expired_record {
	struct hash_entry by_identity, by_endpoint;
	STAILQ_ENTRY(expired_record) link;
	uint64_t created, expired; /* revisions, of the first time */
};

static uint64_t
identity_of(const struct catalog_instance *entry)
{
	const char *const texts[] = {entry->service, entry->instance.id, entry->instance.address};
	uint64_t hash = entry->instance.port;

	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		hash = hash_integer(hash) ^ hash_bytes(slice_of(texts[i]));
	return hash;
}

static uint64_t
endpoint_of(const struct catalog_instance *entry)
{
	struct slice address = entry->has_ip
	                               ? (struct slice){entry->ip.bytes, sizeof entry->ip.bytes}
	                               : slice_of(entry->instance.address);

	return hash_integer(hash_bytes(address) ^ entry->instance.port);
}

static const struct expired_record *
find_expired(const struct successors *successors, const struct catalog_instance *entry)
{
	return HASH_ITEM(hash_map_find(&successors->expired, identity_of(entry)),
	                 struct expired_record, by_identity);
}

static void
forget_oldest(struct successors *successors)
{
	struct expired_record *record = STAILQ_FIRST(&successors->oldest_first);

	if (record->expired > successors->known_from)
		successors->known_from = record->expired;
	STAILQ_REMOVE_HEAD(&successors->oldest_first, link);
	hash_map_remove(&successors->expired, &record->by_identity);
	hash_map_remove(&successors->expired_by_endpoint, &record->by_endpoint);
	free(record);
}

void
successors_fini(struct successors *successors)
{
	while (successors->expired.count > 0)
		forget_oldest(successors);
	hash_map_fini(&successors->expired);
	hash_map_fini(&successors->expired_by_endpoint);
}

void
successors_on_record(struct successors *successors, const struct catalog_instance *entry)
{
	struct expired_record *record;

	if (!entry->instance.is_suspect || find_expired(successors, entry) != NULL)
		return;
	if (successors->expired.count == EXPIRED_MAX)
		forget_oldest(successors);
	if (successors->expired.count == 0)
		STAILQ_INIT(&successors->oldest_first);
	record = check_calloc(1, sizeof *record);
	record->created = entry->instance.created;
	record->expired = entry->instance.modified;
	STAILQ_INSERT_TAIL(&successors->oldest_first, record, link);
	hash_map_insert(&successors->expired, &record->by_identity, identity_of(entry));
	hash_map_insert(&successors->expired_by_endpoint, &record->by_endpoint, endpoint_of(entry));
}

static bool
has_session(const struct catalog_instance *entry)
{
	return entry->instance.owner != 0 || entry->instance.is_suspect;
}

/* Visit at least the instances with the address and port of ENTRY. */
static void
each_neighbour(const struct catalog_view *view, const struct catalog_instance *entry,
               catalog_instance_visitor *visit, void *context)
{
	if (entry->has_ip)
		catalog_each_at_endpoint(view, &entry->ip, entry->instance.port, visit, context);
	else
		catalog_each_on_node(view, entry->node, NULL, visit, context);
}

/* ---- sharers ---- */

/* It has at most 15 digits, which every JSON library preserves. */
static uint64_t
endpoint_tag(const struct catalog_instance *entry)
{
	return 1 + (endpoint_of(entry) >> 16);
}

static struct slice
stored_sharers(const struct catalog_instance *entry, size_t check)
{
	return port_sharers_of((struct slice){(const uint8_t *)entry->text, entry->size}, check);
}

void
successors_add_expired(const struct successors *successors, const struct catalog_instance *entry,
                       struct buffer *sharers)
{
	HASH_MAP_EACH_MATCH (match, &successors->expired_by_endpoint, endpoint_of(entry)) {
		if (port_sharers_is_full(buffer_slice(sharers)))
			break;
		port_sharers_add(
			sharers,
			CONTAINER_OF(match, struct expired_record, by_endpoint)->by_identity.hash);
	}
}

struct sharers {
	uint64_t endpoint;
	struct buffer *list;
};

static bool
add_sharer(void *context, const struct catalog_instance *other)
{
	const struct sharers *sharers = context;

	if (has_session(other) && endpoint_of(other) == sharers->endpoint)
		port_sharers_add(sharers->list, identity_of(other));
	return true;
}

uint64_t
successors_add_others(const struct catalog_view *view, const struct catalog_instance *entry,
                      struct buffer *sharers)
{
	each_neighbour(view, entry, add_sharer, &(struct sharers){endpoint_of(entry), sharers});
	for (size_t i = 0; i < entry->stored_check_count; i++)
		port_sharers_merge(sharers, stored_sharers(entry, i));
	return endpoint_tag(entry);
}

struct review {
	const struct successors *successors;
	struct check_table *table;
};

static bool
review_instance(void *context, const struct catalog_instance *entry)
{
	const struct review *review = context;
	struct tracked_instance *tracked;
	struct buffer expired = BUFFER_EMPTY;

	if (entry->stored_check_count == 0 || entry->instance.is_suspect)
		return true;
	successors_add_expired(review->successors, entry, &expired);
	CHECK(!expired.failed);
	tracked = expired.size > 0
	                  ? check_table_find(review->table, entry->service, entry->instance.id)
	                  : NULL;
	for (struct tracked_check *check = tracked != NULL ? LIST_FIRST(&tracked->checks) : NULL;
	     check != NULL; check = LIST_NEXT(check, link)) {
		const struct synod_check_result *checks = entry->instance.checks;
		const struct synod_check_result *stored =
			check_results_find(checks, entry->stored_check_count, check->id);

		check->lacks_sharers =
			stored != NULL &&
			!port_sharers_include(stored_sharers(entry, (size_t)(stored - checks)),
		                              buffer_slice(&expired));
		if (check->lacks_sharers)
			decision_review(review->table, check);
	}
	buffer_fini(&expired);
	return true;
}

void
successors_review_sharers(const struct successors *successors, struct check_table *table,
                          const struct catalog_view *view, const struct catalog_instance *entry)
{
	struct review review = {successors, table};

	if (entry->instance.port == 0)
		return;
	if (entry->instance.is_suspect)
		each_neighbour(view, entry, review_instance, &review);
	else
		review_instance(&review, entry);
}

/* ---- successors ---- */

struct search {
	const struct successors *successors;
	const struct check_table *table;
	const struct catalog_instance *silent;
	uint64_t silent_revision;
	bool is_found;
};

/* Return true if OTHER may have had the port with a session that this member does not remember. */
static bool
may_be_forgotten(const struct search *search, const struct catalog_instance *other)
{
	const struct catalog_instance *silent = search->silent;
	uint64_t known_from = search->successors->known_from;
	bool is_complete = false, is_listed = false;

	for (size_t i = 0; i < silent->stored_check_count; i++) {
		is_complete |= check_result_sharers_endpoint(&silent->instance.checks[i]) ==
		               endpoint_tag(silent);
		is_listed |= port_sharers_has(stored_sharers(silent, i), identity_of(other));
	}
	if (!is_complete && search->silent_revision <= known_from)
		return true;
	return silent->instance.created <= known_from && is_listed;
}

/* An instance that moves to another address keeps its record, but gets new definitions.  If it is
 * unknown whether a session has returned, assume so: a deleted instance could never come back. */
static uint64_t
registration_revision(const struct search *search, const struct catalog_instance *entry)
{
	const struct tracked_instance *tracked =
		check_table_find(search->table, entry->service, entry->instance.id);
	uint64_t revision = entry->instance.created;

	if (entry != search->silent && has_session(entry)) {
		const struct expired_record *earlier = find_expired(search->successors, entry);

		if (may_be_forgotten(search, entry))
			return 0;
		if (earlier != NULL)
			return earlier->created;
	}
	for (const struct tracked_check *check = tracked != NULL ? LIST_FIRST(&tracked->checks)
	                                                         : NULL;
	     check != NULL; check = LIST_NEXT(check, link))
		if (check->definition != NULL && check->node_modified > revision)
			revision = check->node_modified;
	return revision;
}

static bool
find_successor(void *context, const struct catalog_instance *other)
{
	struct search *search = context;
	const struct catalog_instance *silent = search->silent;

	search->is_found = other != silent && other->instance.port == silent->instance.port &&
	                   (silent->has_ip ||
	                    strcmp(other->instance.address, silent->instance.address) == 0) &&
	                   registration_revision(search, other) > search->silent_revision;
	return !search->is_found;
}

bool
successors_exist(const struct successors *successors, const struct catalog_view *view,
                 const struct tracked_instance *instance, uint64_t revision)
{
	const struct catalog_instance *silent =
		catalog_get_instance(view, instance->service->name, instance->name);
	struct search search = {successors, instance->service->table, silent, revision, false};

	if (silent == NULL || silent->instance.port == 0)
		return false;
	/* The instance itself may have been registered again since. */
	search.silent_revision =
		MAX(search.silent_revision, registration_revision(&search, silent));
	each_neighbour(view, silent, find_successor, &search);
	return search.is_found;
}
