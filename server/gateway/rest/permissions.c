/*
 * /v1/permissions: where the current user may do what.
 *
 * A user cannot read the rules, and need not be able to list the parents of their paths.  A path at
 * which a rule grants nothing is omitted, because its name may be what that rule hides.
 */
#include <stdio.h>
#include <stdlib.h>

#include "server/gateway/catalog/document.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

#define PATHS_MAX 1000 /* per response */

struct place {
	struct slice path; /* valid as long as the view */
	unsigned rights;
};

struct permissions {
	struct catalog_document document;
	const struct catalog_grant *grant;
	const char *member;
	bool has_access_control, is_stale;
	char user[ACCESS_NAME_MAX + 1];
};

struct places {
	struct place *items;
	size_t count, capacity;
};

static void
add_place(void *context, struct slice path, unsigned rights)
{
	struct places *places = context;

	if (rights == 0)
		return;
	ARRAY_RESERVE(places->items, places->capacity, places->count + 1);
	places->items[places->count++] = (struct place){path, rights};
}

static int
compare_places(const void *left, const void *right)
{
	return slice_compare(((const struct place *)left)->path,
	                     ((const struct place *)right)->path);
}

static void
write_places(struct json_writer *json, const struct catalog_grant *grant)
{
	struct places places = {0};

	catalog_each_permission(grant, add_place, &places);
	if (places.count > 1)
		qsort(places.items, places.count, sizeof *places.items, compare_places);
	json_open(json, "paths", '[');
	for (size_t i = 0; i < places.count && i < PATHS_MAX; i++) {
		json_open(json, NULL, '{');
		json_string_slice(json, "path", places.items[i].path);
		access_write_rights(json, places.items[i].rights);
		json_close(json, '}');
	}
	json_close(json, ']');
	json_bool(json, "more", places.count > PATHS_MAX);
	free(places.items);
}

static void
collect_nothing(struct catalog_document *document)
{
	(void)document;
}

static void
begin_permissions(const struct catalog_document *document, struct json_writer *json)
{
	const struct permissions *permissions = (const struct permissions *)document;

	json_open(json, NULL, '{');
	json_string(json, "user", permissions->user[0] != '\0' ? permissions->user : NULL);
	json_bool(json, "closed", permissions->has_access_control);
	json_string(json, "member", permissions->member);
	json_bool(json, "stale", permissions->is_stale);
	write_places(json, permissions->grant);
}

static void
end_permissions(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_close(json, '}');
}

static void
free_permissions(struct catalog_document *document)
{
	free(document);
}

/* The work grows with the number of rules, so it is left to the index's worker. */
static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	static const struct catalog_document_type type = {
		.collect = collect_nothing,
		.begin = begin_permissions,
		.end = end_permissions,
		.free = free_permissions,
	};
	const struct gateway_options *options = &exchange->user->client.options;
	struct permissions *permissions;

	(void)context;
	if (access == NULL)
		return;
	permissions = check_malloc(sizeof *permissions);
	*permissions = (struct permissions){
		.document = {.type = &type, .view = access->view, .is_slow = true},
		.grant = access->grant,
		.member = options->name,
		.has_access_control = atomic_load(options->has_access_control),
		.is_stale = catalog_index_is_stale(options->catalog),
	};
	snprintf(permissions->user, sizeof permissions->user, "%s", access->user);
	catalog_document_send(exchange, &permissions->document);
}

void
permissions_get(struct exchange *exchange)
{
	struct synod_read_options options = {0};

	if (request_read_options(exchange, &options))
		catalog_request_start(exchange, options.consistency, on_access, NULL);
}
