/*
 * Tracks whether lookups return the suspects of the services that ZooKeeper's clients read.
 *
 * Those clients see each record by itself, but the use of a suspect depends on the other instances.
 * So a read of a suspect reports its use, and a change of that use notifies the suspect's watches.
 * A service is tracked from the first such read until it has no suspects.
 */
#include <stdlib.h>
#include <string.h>

#include "server/watch/path_table.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

struct tracked_service {
	struct hash_entry by_path;
	enum suspect_use use;
	bool has_changed; /* in the revision that is being published */
	size_t size;
	uint8_t path[];
};

static struct slice
path_of(const struct tracked_service *service)
{
	return (struct slice){service->path, service->size};
}

static struct tracked_service *
find_service(const struct path_watches *watches, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &watches->services, hash_bytes(path)) {
		struct tracked_service *service = HASH_ITEM(entry, struct tracked_service, by_path);

		if (slice_equal(path_of(service), path))
			return service;
	}
	return nullptr;
}

static void
track_service(struct path_watches *watches, struct slice path, enum suspect_use use)
{
	struct tracked_service *service = check_calloc(1, sizeof *service + path.size);

	service->use = use;
	service->size = path.size;
	memcpy(service->path, path.bytes, path.size);
	hash_map_insert(&watches->services, &service->by_path, hash_bytes(path));
}

static void
forget_service(struct path_watches *watches, struct tracked_service *service)
{
	hash_map_remove(&watches->services, &service->by_path);
	free(service);
}

void
path_suspects_forget_all(struct path_watches *watches)
{
	HASH_MAP_EACH (entry, &watches->services)
		forget_service(watches, HASH_ITEM(entry, struct tracked_service, by_path));
	hash_map_fini(&watches->services);
}

int
path_watches_describe_suspect(void *context, struct namespace *namespace, struct slice path,
                              struct buffer *result)
{
	struct path_watches *watches = context;
	const struct tracked_service *service = find_service(watches, path_parent(path));
	enum suspect_use use = service != nullptr ? service->use : SUSPECTS_NONE;

	if (service == nullptr && check_is_record_path(path)) {
		int fault = namespace_suspect_use(namespace, path_parent(path), &use);

		if (fault != SYNOD_OK)
			return fault;
		if (use != SUSPECTS_NONE)
			track_service(watches, path_parent(path), use);
	}
	pack_bool(result, use == SUSPECTS_OMITTED);
	return SYNOD_OK;
}

void
path_suspects_note_change(struct path_watches *watches, struct slice path)
{
	if (watches->services.count == 0)
		return;

	struct tracked_service *service =
		find_service(watches, check_is_record_path(path) ? path_parent(path) : path);

	if (service != nullptr)
		service->has_changed = true;
}

struct selection {
	uint64_t revision;
	struct buffer *changes;
};

/* A suspect that the revision has modified is notified anyway. */
static bool
add_change(void *context, const struct state_item *item)
{
	const struct selection *selection = context;
	const struct change change = {
		.kind = CHANGE_MODIFIED, .revision = selection->revision, .path = item->path};

	if (item->stat.kind == NODE_SUSPECT && item->stat.modified != selection->revision)
		change_encode(selection->changes, &change);
	CHECK(!selection->changes->failed);
	return true;
}

int
path_suspects_review(struct path_watches *watches, struct namespace *namespace, uint64_t revision,
                     bool reviews_all, struct buffer *changes)
{
	struct selection selection = {revision, changes};

	HASH_MAP_EACH (entry, &watches->services) {
		struct tracked_service *service = HASH_ITEM(entry, struct tracked_service, by_path);
		enum suspect_use before = service->use;

		if (!service->has_changed && !reviews_all)
			continue;
		service->has_changed = false;

		int fault = namespace_suspect_use(namespace, path_of(service), &service->use);

		if (service->use == SUSPECTS_NONE)
			forget_service(watches, service);
		else if (fault == SYNOD_OK && service->use != before)
			fault = namespace_each_stat(namespace, path_of(service), WATCH_CHILDREN,
			                            add_change, &selection);
		if (fault != SYNOD_OK)
			return fault;
	}
	return SYNOD_OK;
}
