/* Tells a new registration at an address and port from a session that has returned. */
#include "server/health/successors.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/health/decision.h"
#include "shared/base/check.h"

#define EXPIRED_MAX 100000
#define FILTER_BITS 32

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

struct sharers {
	uint64_t endpoint, filter;
};

static uint64_t
filter_bits(uint64_t identity)
{
	uint64_t hash = hash_integer(identity), bits = 0;

	for (unsigned i = 0; i < 3; i++, hash /= FILTER_BITS)
		bits |= UINT64_C(1) << hash % FILTER_BITS;
	return bits;
}

static uint64_t
endpoint_tag(const struct catalog_instance *entry)
{
	return 1 + endpoint_of(entry) % UINT16_MAX;
}

/* Return the union of the filters of ENTRY, with its tag if one of them is complete. */
static uint64_t
stored_sharers(const struct catalog_instance *entry)
{
	uint64_t all = 0;

	for (size_t i = 0; i < entry->stored_check_count; i++) {
		uint64_t sharers = check_result_sharers(&entry->instance.checks[i]);

		all |= sharers >> FILTER_BITS == endpoint_tag(entry)
		               ? sharers
		               : sharers & CHECK_SHARERS_FILTER;
	}
	return all;
}

struct expiry {
	struct check_table *table;
	const struct catalog_instance *suspect;
};

static bool
note_expiry(void *context, const struct catalog_instance *other)
{
	const struct expiry *expiry = context;
	struct tracked_instance *tracked =
		check_table_find(expiry->table, other->service, other->instance.id);

	if (tracked != NULL && other != expiry->suspect &&
	    endpoint_of(other) == endpoint_of(expiry->suspect)) {
		tracked->expired_sharers |= filter_bits(identity_of(expiry->suspect));
		decision_review_instance(expiry->table, tracked);
	}
	return true;
}

void
successors_note_sharer(struct check_table *table, const struct catalog_view *view,
                       const struct catalog_instance *entry)
{
	if (entry->instance.is_suspect && entry->instance.port != 0)
		each_neighbour(view, entry, note_expiry, &(struct expiry){table, entry});
}

static bool
add_sharer(void *context, const struct catalog_instance *other)
{
	struct sharers *sharers = context;

	if (has_session(other) && endpoint_of(other) == sharers->endpoint)
		sharers->filter |= filter_bits(identity_of(other));
	return true;
}

uint64_t
successors_sharers(const struct successors *successors, const struct catalog_view *view,
                   const struct tracked_instance *instance)
{
	const struct catalog_instance *entry =
		catalog_get_instance(view, instance->service->name, instance->name);
	struct sharers sharers = {0};

	if (entry == NULL || entry->instance.port == 0)
		return 0;
	sharers.endpoint = endpoint_of(entry);
	each_neighbour(view, entry, add_sharer, &sharers);
	HASH_MAP_EACH_MATCH (match, &successors->expired_by_endpoint, sharers.endpoint)
		sharers.filter |= filter_bits(
			CONTAINER_OF(match, struct expired_record, by_endpoint)->by_identity.hash);
	return endpoint_tag(entry) << FILTER_BITS | sharers.filter | stored_sharers(entry);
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
	uint64_t sharers = stored_sharers(search->silent), bits = filter_bits(identity_of(other));
	uint64_t known_from = search->successors->known_from;

	if (sharers <= CHECK_SHARERS_FILTER && search->silent_revision <= known_from)
		return true;
	return search->silent->instance.created <= known_from && (sharers & bits) == bits;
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
