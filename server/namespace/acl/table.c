/* Keeps the distinct ACLs in memory, counts their uses, and writes their rows. */
#include "server/namespace/acl/table.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/acl/past.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/state.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* ---- the lists ---- */

static struct acl_list *
find(const struct acl_table *table, uint64_t id)
{
	return HASH_ITEM(hash_map_find(&table->lists, hash_integer(id)), struct acl_list, by_id);
}

static struct slice
bytes_of(const struct acl_list *list)
{
	return (struct slice){list->bytes, list->size};
}

static uint64_t
cost_of(const struct acl_list *list)
{
	return (uint64_t)list->size + ACL_OVERHEAD_BYTES;
}

static void
mark_dirty(struct acl_table *table, struct acl_list *list)
{
	if (list->is_dirty)
		return;
	list->is_dirty = true;
	ARRAY_RESERVE(table->dirty, table->dirty_capacity, table->dirty_count + 1);
	table->dirty[table->dirty_count++] = list->id;
}

/* Add a list without uses. */
static struct acl_list *
add(struct acl_table *table, uint64_t id, struct slice acl)
{
	struct acl_list *list = check_calloc(1, sizeof *list + acl.size);

	list->id = id;
	list->size = (uint32_t)acl.size;
	memcpy(list->bytes, acl.bytes, acl.size);
	hash_map_insert(&table->lists, &list->by_id, hash_integer(id));
	TAILQ_INSERT_TAIL(&table->released, list, link);
	table->released_bytes += cost_of(list);
	table->hiding_count += !acl_gives_world(id, ACL_READ);
	return list;
}

static void
drop(struct acl_table *table, struct acl_list *list)
{
	CHECK(list->uses == 0);

	mark_dirty(table, list);
	hash_map_remove(&table->lists, &list->by_id);
	TAILQ_REMOVE(&table->released, list, link);
	table->released_bytes -= cost_of(list);
	table->hiding_count -= !acl_gives_world(list->id, ACL_READ);
	free(list);
}

static void
gain_use(struct acl_table *table, struct acl_list *list)
{
	table->uses++;
	if (list->uses++ > 0)
		return;
	TAILQ_REMOVE(&table->released, list, link);
	table->released_bytes -= cost_of(list);
	table->used_bytes += cost_of(list);
	table->used_count++;
	table->used_hiding_count += !acl_gives_world(list->id, ACL_READ);
}

static void
lose_use(struct acl_table *table, struct acl_list *list)
{
	CHECK(list->uses > 0);

	table->uses--;
	if (--list->uses > 0)
		return;
	list->released = revision_of_command(table->namespace);
	TAILQ_INSERT_TAIL(&table->released, list, link);
	table->released_bytes += cost_of(list);
	table->used_bytes -= cost_of(list);
	table->used_count--;
	table->used_hiding_count -= !acl_gives_world(list->id, ACL_READ);
}

/* STEP is 1 or -1. */
static void
change_uses(struct acl_table *table, uint64_t id, int step)
{
	struct acl_list *list = find(table, id);

	CHECK(list != NULL);
	table->changes++;
	if (list->uses == (step > 0 ? 0 : 1))
		mark_dirty(table, list);
	if (step > 0)
		gain_use(table, list);
	else
		lose_use(table, list);
	if (!table->namespace->undo.is_active)
		return;
	ARRAY_RESERVE(table->steps, table->step_capacity, table->step_count + 1);
	table->steps[table->step_count++] = (struct acl_step){id, step};
}

uint64_t
acls_number(struct slice acl)
{
	uint8_t summary = acl_summary(acl), hash[crypto_generichash_BYTES_MIN];
	uint64_t number = 0;

	if (summary == 0)
		return 0;
	crypto_generichash(hash, sizeof hash, acl.bytes, acl.size, NULL, 0);
	for (size_t i = 0; i < sizeof number; i++)
		number = number << 8 | hash[i];
	return (number & INT64_MAX & ~(uint64_t)ACL_SUMMARY_MASK) | summary;
}

/* Two lists with one number cannot both be in use.  The chance of that is 2^-57 for a pair. */
bool
acls_have_room(const struct acl_table *table, uint64_t id, struct slice acl)
{
	const struct acl_list *list = id != 0 ? find(table, id) : NULL;

	if (list != NULL && list->uses > 0)
		return slice_equal(bytes_of(list), acl);
	return id == 0 || table->used_bytes + acl.size + ACL_OVERHEAD_BYTES <= ACL_USED_BYTES_MAX;
}

void
acls_retain(struct namespace *namespace, uint64_t id, struct slice acl)
{
	struct acl_table *table = namespace->acls;
	struct acl_list *list;

	if (id == 0)
		return;
	list = find(table, id);
	if (list != NULL && !slice_equal(bytes_of(list), acl)) {
		drop(table, list);
		list = NULL;
	}
	if (list == NULL)
		add(table, id, acl);
	change_uses(table, id, 1);
	table->is_hiding |= !acl_gives_world(id, ACL_READ);
}

void
acls_release(struct namespace *namespace, struct slice path, const struct node_stat *stat,
             uint64_t revision)
{
	if (stat->acl == 0)
		return;
	change_uses(namespace->acls, stat->acl, -1);
	if (!acl_gives_world(stat->acl, ACL_READ) && revision >= past_acls_from(namespace))
		past_acls_add(&namespace->acls->past, path, stat, revision);
}

struct slice
acls_list(const struct acl_table *table, uint64_t id)
{
	const struct acl_list *list;

	if (id == 0)
		return acl_open();
	list = find(table, id);
	CHECK(list != NULL);
	return bytes_of(list);
}

/* A scan matches the same identities with the same few lists, so each list keeps its last result.
 */
unsigned
acls_permissions(struct acl_table *table, uint64_t id, struct slice identities)
{
	struct acl_list *list = id != 0 ? find(table, id) : NULL;

	if (list == NULL)
		return ACL_ALL & ~(unsigned)acl_summary_of(id);
	if (!slice_equal(identities, buffer_slice(&table->identities))) {
		buffer_clear(&table->identities);
		buffer_append(&table->identities, identities.bytes, identities.size);
		CHECK(!table->identities.failed);
		table->generation++;
	}
	if (list->generation != table->generation) {
		list->permissions = (uint8_t)acl_permissions(bytes_of(list), identities);
		list->generation = table->generation;
	}
	return list->permissions;
}

/* ---- transactions ---- */

void
acls_undo_begin(struct acl_table *table)
{
	table->step_count = 0;
	table->past.undo_size = table->past.rows.size;
}

/* Lists are dropped only between commands, so all of them are still there. */
void
acls_roll_back(struct namespace *namespace)
{
	struct acl_table *table = namespace->acls;

	CHECK(!namespace->undo.is_active);

	while (table->step_count > 0) {
		struct acl_step last = table->steps[--table->step_count];

		change_uses(table, last.id, -last.step);
	}
	table->past.rows.size = table->past.undo_size;
}

/* ---- rows ---- */

static int
record_hiding(struct namespace *namespace)
{
	struct acl_table *table = namespace->acls;
	const struct slice none = slice_of("");
	bool hides = table->is_hiding || table->used_hiding_count > 0;

	table->is_hiding = false;
	if (!hides || table->has_hidden || !level_has(namespace->level, RULE_ACLS_NEED_ACCESS_KEY))
		return SYNOD_OK;
	return records_write(namespace, &(struct command){.type = COMMAND_MEMBER,
	                                                  .member = RECORD_HAS_HIDDEN,
	                                                  .name = none,
	                                                  .peer_address = none,
	                                                  .client_address = none,
	                                                  .disk_id = none});
}

int
acls_settle(struct namespace *namespace)
{
	struct acl_table *table = namespace->acls;
	struct acl_list *next;
	int error = record_hiding(namespace);

	for (struct acl_list *list = TAILQ_FIRST(&table->released); list != NULL; list = next) {
		if (list->released >= past_acls_from(namespace) &&
		    !acl_gives_world(list->id, ACL_READ) &&
		    table->released_bytes <= ACL_RELEASED_BYTES_MAX)
			break;
		next = TAILQ_NEXT(list, link);
		drop(table, list);
	}
	return error == SYNOD_OK ? past_acls_settle(namespace) : error;
}

static int
write_row(struct namespace *namespace, uint64_t id)
{
	struct acl_list *list = find(namespace->acls, id);
	enum statement which = list != NULL ? STATEMENT_ACL_WRITE : STATEMENT_ACL_DELETE;
	sqlite3_stmt *statement = statement_of(namespace, which);

	bind_u64(statement, 1, id);
	if (list != NULL) {
		bind_u64(statement, 2, list->uses > 0 ? 0 : list->released);
		bind_bytes(statement, 3, bytes_of(list));
		list->is_dirty = false;
	}
	return statement_run(namespace, which);
}

int
acls_write_back(struct namespace *namespace)
{
	struct acl_table *table = namespace->acls;
	int error = past_acls_write(namespace);

	for (size_t i = 0; i < table->dirty_count && error == SYNOD_OK; i++)
		error = write_row(namespace, table->dirty[i]);
	table->dirty_count = 0;
	return error;
}

/* The state hash covers only the numbers, so each list is checked against its number. */
static int
load_lists(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_EACH);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_ACL_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		uint64_t id = column_u64(statement, 0);
		struct slice acl = column_bytes(statement, 2);

		if (id == 0 || acl.size == 0 || acl.size > ACL_SIZE_MAX || acls_number(acl) != id) {
			statement_reset(namespace, STATEMENT_ACL_EACH);
			return fault_corrupt(namespace, "a node ACL is damaged");
		}
		add(namespace->acls, id, acl)->released = column_u64(statement, 1);
	}
	return error;
}

static int
load_uses(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_ACL_USES);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_ACL_USES, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct acl_list *list = find(namespace->acls, column_u64(statement, 0));

		if (list == NULL) {
			statement_reset(namespace, STATEMENT_ACL_USES);
			return fault_corrupt(namespace, "the ACL of a node is missing");
		}
		gain_use(namespace->acls, list);
	}
	return error;
}

int
acls_load(struct namespace *namespace)
{
	int error;

	if (namespace->acls->lacks_schema)
		return SYNOD_OK;
	error = load_lists(namespace);
	if (error == SYNOD_OK)
		error = load_uses(namespace);
	return error == SYNOD_OK ? past_acls_load(namespace) : error;
}

struct acl_table *
acls_new(struct namespace *namespace)
{
	struct acl_table *table = check_calloc(1, sizeof *table);

	table->namespace = namespace;
	table->generation = 1;
	TAILQ_INIT(&table->released);
	return table;
}

void
acls_free(struct acl_table *table)
{
	HASH_MAP_EACH (entry, &table->lists) {
		hash_map_remove(&table->lists, entry);
		free(HASH_ITEM(entry, struct acl_list, by_id));
	}
	hash_map_fini(&table->lists);
	for (size_t i = 0; i < ACL_OPEN_PATHS; i++)
		buffer_fini(&table->open_paths[i].path);
	buffer_fini(&table->past.rows);
	buffer_fini(&table->identities);
	buffer_fini(&table->resolved);
	free(table->dirty);
	free(table->steps);
	free(table);
}
