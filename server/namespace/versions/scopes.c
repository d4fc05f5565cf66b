/* The table of scopes, and the operations KEEP and SCOPES. */
#include "server/namespace/versions/scopes.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/lifetime.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/hash.h"
#include "server/namespace/versions/query.h"
#include "server/namespace/versions/row.h"
#include "shared/base/array.h"
#include "shared/protocol/check_nodes.h"

#define DEFAULT_PATH "/config"
constexpr uint64_t DEFAULT_SIZE = 64 << 20;
constexpr size_t SCOPES_MAX = 256;

/* ---- finding ---- */

static bool
is_never_versioned(struct slice path)
{
	return path_is_reserved(path) || path_is_within(path, slice_of(SERVICES_PATH)) ||
	       path_is_within(path, slice_of("/consul"));
}

struct version_scope *
scope_covering(const struct namespace *namespace, struct slice path)
{
	for (size_t i = namespace->versions.scope_count; i > 0; i--) {
		struct version_scope *scope = &namespace->versions.scopes[i - 1];

		if (path_is_within(path, buffer_slice(&scope->path)))
			return scope->size_max > 0 && !is_never_versioned(path) ? scope : nullptr;
	}
	return nullptr;
}

struct version_scope *
scope_of_row(const struct namespace *namespace, uint64_t id)
{
	for (size_t i = 0; i < namespace->versions.scope_count; i++)
		if (namespace->versions.scopes[i].number == id >> SCOPE_SERIAL_BITS)
			return &namespace->versions.scopes[i];
	return nullptr;
}

bool
scopes_overlap(const struct namespace *namespace, struct slice path, uint64_t *floor)
{
	const struct version_scope *covering = scope_covering(namespace, path);
	bool overlaps = covering != nullptr;

	*floor = overlaps ? covering->floor : 0;
	for (size_t i = 0; i < namespace->versions.scope_count; i++) {
		const struct version_scope *scope = &namespace->versions.scopes[i];

		if (scope->size_max == 0 || !path_is_within(buffer_slice(&scope->path), path))
			continue;
		overlaps = true;
		if (scope->floor > *floor)
			*floor = scope->floor;
	}
	return overlaps;
}

/* Becoming a lock and ceasing to be one changes nothing here, so only a write can. */
bool
scope_admits(const struct namespace *namespace, const struct node_stat *stat)
{
	return (stat->kind == NODE_PERSISTENT || stat->kind == NODE_LOCK) &&
	       (stat->has_data || !lifetime_is_automatic(namespace, stat));
}

bool
scope_omits(const struct node_stat *stat)
{
	return stat->kind == NODE_TTL || stat->kind == NODE_CONTAINER;
}

/* ---- changing ---- */

static struct state_hash
hash_of_scope(const struct version_scope *scope)
{
	struct row row;

	row.size = 0;
	row_bytes(&row, slice_of("scope"));
	row_hash(&row, hash_of(buffer_slice(&scope->path)));
	row_number(&row, scope->number);
	row_number(&row, scope->size_max);
	row_number(&row, scope->size);
	row_number(&row, scope->count);
	row_number(&row, scope->serial);
	row_number(&row, scope->floor);
	row_number(&row, scope->floor_ms);
	return hash_of_row(&row);
}

void
scope_begin_change(struct namespace *namespace, const struct version_scope *scope)
{
	hash_subtract(&namespace->hash, hash_of_scope(scope));
}

void
scope_end_change(struct namespace *namespace, struct version_scope *scope)
{
	hash_add(&namespace->hash, hash_of_scope(scope));
	scope->is_dirty = true;
}

/* Return the index at which PATH is, or belongs. */
static size_t
index_of(const struct versions *versions, struct slice path, bool *exists)
{
	size_t at = 0;

	while (at < versions->scope_count &&
	       slice_compare(buffer_slice(&versions->scopes[at].path), path) < 0)
		at++;
	*exists = at < versions->scope_count &&
	          slice_equal(buffer_slice(&versions->scopes[at].path), path);
	return at;
}

static struct version_scope *
insert(struct versions *versions, size_t at, struct slice path)
{
	ARRAY_RESERVE(versions->scopes, versions->scope_capacity, versions->scope_count + 1);
	struct version_scope *scope = &versions->scopes[at];

	memmove(scope + 1, scope, (versions->scope_count++ - at) * sizeof *scope);
	*scope = (struct version_scope){};
	buffer_append(&scope->path, path.bytes, path.size);
	CHECK(!scope->path.failed);
	return scope;
}

/* Return false if there are too many scopes. */
static bool
keep(struct namespace *namespace, struct slice path, uint64_t size_max)
{
	struct versions *versions = &namespace->versions;
	struct version_scope *scope;
	bool exists;
	size_t at = index_of(versions, path, &exists);

	if (exists) {
		scope = &versions->scopes[at];
		scope_begin_change(namespace, scope);
	} else if (versions->scope_count < SCOPES_MAX) {
		uint64_t number = 1;

		while (scope_of_row(namespace, number << SCOPE_SERIAL_BITS) != nullptr)
			number++;
		scope = insert(versions, at, path);
		scope->number = number;
	} else {
		return false;
	}
	if (scope->size_max == 0) {
		scope->floor = namespace->revision;
		scope->floor_ms = namespace->wall_ms;
	}
	scope->size_max = size_max;
	scope_end_change(namespace, scope);
	versions->needs_trimming = true;
	return true;
}

/* An exclusion stays while a scope above it is active, whose floor does not cover the subtree. */
int
scopes_remove_unused(struct namespace *namespace)
{
	struct versions *versions = &namespace->versions;
	int error = SYNOD_OK;

	for (size_t i = versions->scope_count; i > 0 && error == SYNOD_OK; i--) {
		struct version_scope *scope = &versions->scopes[i - 1];
		struct slice path = buffer_slice(&scope->path);

		if (scope->size_max > 0 || scope->count > 0 ||
		    (!path_is_root(path) &&
		     scope_covering(namespace, path_parent(path)) != nullptr))
			continue;
		scope_begin_change(namespace, scope);
		bind_text(statement_of(namespace, STATEMENT_SCOPE_DELETE), 1, path);
		error = statement_run(namespace, STATEMENT_SCOPE_DELETE);
		buffer_fini(&scope->path);
		memmove(scope, scope + 1, (versions->scope_count-- - i) * sizeof *scope);
	}
	return error;
}

bool
versions_have_default(const struct namespace *namespace)
{
	return namespace->versions.is_default && !namespace->is_restored &&
	       level_has(namespace->level, RULE_DEFAULT_VERSIONS);
}

void
versions_keep_default(struct namespace *namespace)
{
	keep(namespace, slice_of(DEFAULT_PATH), DEFAULT_SIZE);
}

/* ---- operations ---- */

int
op_keep(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	const char *why = nullptr;
	int error = operation_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (path_check_short(operation->path, &why) != SYNOD_OK)
		return answer_error(answer, SYNOD_BAD_PATH, why);
	if (is_never_versioned(operation->path))
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "/synod, /services and /consul cannot have versions");
	if (!keep(namespace, operation->path, operation->size_bytes))
		return answer_error(answer, SYNOD_LIMIT,
		                    "at most 256 subtrees can keep or exclude versions");
	pack_array(answer->result, 0);
	return SYNOD_OK;
}

int
op_scopes(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct buffer *items = &namespace->items;
	uint32_t count = 0;
	int error = query_check(namespace, operation, 0, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	buffer_clear(items);
	for (size_t i = 0; i < namespace->versions.scope_count; i++) {
		const struct version_scope *scope = &namespace->versions.scopes[i];
		struct slice path = buffer_slice(&scope->path);

		if (!path_is_within(operation->path, path) &&
		    !(path_is_within(path, operation->path) &&
		      access_permits(namespace, ACCESS_READ, path)))
			continue;
		pack_array(items, 6);
		pack_string(items, path);
		pack_u64(items, scope->size_max);
		pack_u64(items, scope->size);
		pack_u64(items, scope->count);
		pack_u64(items, scope->floor);
		pack_u64(items, scope->floor_ms);
		count++;
	}
	pack_array(answer->result, 1);
	pack_array(answer->result, count);
	pack_raw(answer->result, buffer_slice(items));
	return SYNOD_OK;
}

/* ---- storage ---- */

int
versions_load(struct namespace *namespace)
{
	struct versions *versions = &namespace->versions;
	bool has_row;
	int error;

	if (!versions->has_tables)
		return SYNOD_OK;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SCOPE_EACH);

	while ((error = statement_step(namespace, STATEMENT_SCOPE_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct version_scope *scope =
			insert(versions, versions->scope_count, column_text(statement, 0));

		scope->number = column_u64(statement, 1);
		scope->size_max = column_u64(statement, 2);
		scope->size = column_u64(statement, 3);
		scope->count = column_u64(statement, 4);
		scope->serial = column_u64(statement, 5);
		scope->floor = column_u64(statement, 6);
		scope->floor_ms = column_u64(statement, 7);
		versions->needs_trimming |= scope->size > scope->size_max;
	}
	return error == SYNOD_OK ? version_rows_load(namespace) : error;
}

int
versions_write_back(struct namespace *namespace)
{
	int error = SYNOD_OK;

	for (size_t i = 0; i < namespace->versions.scope_count && error == SYNOD_OK; i++) {
		struct version_scope *scope = &namespace->versions.scopes[i];
		const uint64_t numbers[] = {scope->number,  scope->size_max, scope->size,
		                            scope->count,   scope->serial,   scope->floor,
		                            scope->floor_ms};

		if (!scope->is_dirty)
			continue;
		sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SCOPE_WRITE);

		bind_text(statement, 1, buffer_slice(&scope->path));
		for (size_t j = 0; j < sizeof numbers / sizeof numbers[0]; j++)
			bind_u64(statement, (int)j + 2, numbers[j]);
		scope->is_dirty = false;
		error = statement_run(namespace, STATEMENT_SCOPE_WRITE);
	}
	return error;
}

int
versions_hash(struct namespace *namespace, struct state_hash *sum)
{
	for (size_t i = 0; i < namespace->versions.scope_count; i++)
		hash_add(sum, hash_of_scope(&namespace->versions.scopes[i]));
	return namespace->versions.has_tables ? version_rows_hash(namespace, sum) : SYNOD_OK;
}

void
versions_fini(struct versions *versions)
{
	for (size_t i = 0; i < versions->scope_count; i++)
		buffer_fini(&versions->scopes[i].path);
	versions_drop_notes(versions, 0);
	free(versions->scopes);
	free((void *)versions->notes);
	buffer_fini(&versions->facts);
}
