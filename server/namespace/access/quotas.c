/* Quotas: the table, what changes charge, and what is refused.  The rules are in quotas.h. */
#include "server/namespace/access/quotas.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "server/namespace/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/path.h"

/* What one operation can make: a node, its missing parents, and a contender. */
#define GROWTH_NODES (PATH_DEPTH_MAX + 1)

/* PERCENT of LIMIT. */
static uint64_t
share_of(uint64_t limit, uint64_t percent)
{
	return limit / 100 * percent + limit % 100 * percent / 100;
}

/* ---- the table ---- */

static struct quota **
bucket_of(struct quota_table *quotas, uint64_t hash)
{
	return &quotas->buckets[hash % (sizeof quotas->buckets / sizeof quotas->buckets[0])];
}

static struct quota *
find(struct quota_table *quotas, struct slice path)
{
	uint64_t hash = XXH3_64bits(path.bytes, path.size);
	struct quota *quota = *bucket_of(quotas, hash);

	while (quota != NULL && (quota->hash != hash || !slice_equal(quota->limits.path, path)))
		quota = quota->next;
	return quota;
}

static void
quota_free(struct quota *quota)
{
	buffer_fini(&quota->parent);
	buffer_fini(&quota->name);
	free((void *)quota->limits.path.bytes);
	free(quota);
}

void
quotas_fini(struct quota_table *quotas)
{
	for (size_t i = 0; i < quotas->count; i++)
		quota_free(quotas->quotas[i]);
	free(quotas->quotas);
	free(quotas->touched);
	buffer_fini(&quotas->above.parent);
	buffer_fini(&quotas->why);
	buffer_fini(&quotas->warnings);
}

/* There are others now. */
static void
forget_above(struct quota_table *quotas)
{
	buffer_clear(&quotas->above.parent);
}

static void
set_limits(struct quota *quota, uint64_t nodes, uint64_t bytes, uint64_t soft_percent)
{
	quota->limits.nodes = nodes;
	quota->limits.bytes = bytes;
	quota->limits.soft_percent = soft_percent;
	quota->soft_nodes = nodes != QUOTA_NONE ? share_of(nodes, soft_percent) : UINT64_MAX;
	quota->soft_bytes = bytes != QUOTA_NONE ? share_of(bytes, soft_percent) : UINT64_MAX;
}

/* With the path of LIMITS, which is copied. */
static struct quota *
table_add(struct quota_table *quotas, struct slice path)
{
	struct quota *quota = check_calloc(1, sizeof *quota);
	XXH128_hash_t keys = XXH3_128bits(path.bytes, path.size);
	uint8_t *copy = check_malloc(path.size);
	size_t at = quotas->count;

	if (quotas->count == quotas->capacity) {
		quotas->capacity = quotas->capacity > 0 ? quotas->capacity * 2 : 16;
		quotas->quotas =
			check_realloc(quotas->quotas, quotas->capacity * sizeof(struct quota *));
		quotas->touched =
			check_realloc(quotas->touched, quotas->capacity * sizeof(struct quota *));
	}
	memcpy(copy, path.bytes, path.size);
	quota->limits.path = (struct slice){copy, path.size};
	quota->hash = XXH3_64bits(path.bytes, path.size);
	quota->keys[0] = keys.low64 | 1;
	quota->keys[1] = keys.high64 | 1;
	for (; at > 0 && slice_compare(quotas->quotas[at - 1]->limits.path, path) > 0; at--)
		quotas->quotas[at] = quotas->quotas[at - 1];
	quotas->quotas[at] = quota;
	quotas->count++;
	quota->next = *bucket_of(quotas, quota->hash);
	*bucket_of(quotas, quota->hash) = quota;
	quotas->depths |= UINT64_C(1) << path_depth(path);
	forget_above(quotas);
	return quota;
}

/* By path, so that it does not matter in which order a command has changed its nodes. */
static void
touch(struct quota_table *quotas, struct quota *quota)
{
	size_t at = quotas->touched_count;

	if (quota->is_touched)
		return;
	quota->is_touched = true;
	for (;
	     at > 0 && slice_compare(quotas->touched[at - 1]->limits.path, quota->limits.path) > 0;
	     at--)
		quotas->touched[at] = quotas->touched[at - 1];
	quotas->touched[at] = quota;
	quotas->touched_count++;
}

/* ---- rows ---- */

int
quotas_load(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_QUOTA_EACH);
	bool has_row;
	int error;

	while ((error = statement_step(namespace, STATEMENT_QUOTA_EACH, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct quota *quota = table_add(&namespace->quotas, column_text(statement, 0));
		struct slice parent = column_text(statement, 9);
		struct slice name = column_text(statement, 10);

		set_limits(quota, column_u64(statement, 1), column_u64(statement, 2),
		           column_u64(statement, 3));
		quota->has_warned = column_u64(statement, 4) != 0;
		quota->use.nodes = PLANTED(QUOTA_LOST_IN_RESTART) ? 0 : column_u64(statement, 5);
		quota->use.bytes = column_u64(statement, 6);
		quota->use.parent_bytes = column_u64(statement, 7);
		quota->use.is_counting = column_u64(statement, 8) != 0;
		quota->is_deeper = column_u64(statement, 8) == 2;
		buffer_append(&quota->parent, parent.bytes, parent.size);
		buffer_append(&quota->name, name.bytes, name.size);
		CHECK(!quota->parent.failed);
		CHECK(!quota->name.failed);
	}
	return error;
}

static int
write_row(struct namespace *namespace, const struct quota *quota)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_QUOTA_WRITE);

	bind_text(statement, 1, quota->limits.path);
	bind_u64(statement, 2, quota->limits.nodes);
	bind_u64(statement, 3, quota->limits.bytes);
	bind_u64(statement, 4, quota->limits.soft_percent);
	bind_u64(statement, 5, quota->has_warned);
	bind_u64(statement, 6, quota->use.nodes);
	bind_u64(statement, 7, quota->use.bytes);
	bind_u64(statement, 8, quota->use.parent_bytes);
	bind_u64(statement, 9, quota->use.is_counting ? 1 + quota->is_deeper : 0);
	bind_text(statement, 10, buffer_slice(&quota->parent));
	bind_text(statement, 11, buffer_slice(&quota->name));
	return statement_run(namespace, STATEMENT_QUOTA_WRITE);
}

int
quotas_write_back(struct namespace *namespace)
{
	int error = SYNOD_OK;

	for (size_t i = 0; i < namespace->quotas.count && error == SYNOD_OK; i++) {
		struct quota *quota = namespace->quotas.quotas[i];

		if (quota->is_dirty)
			error = write_row(namespace, quota);
		quota->is_dirty = false;
	}
	return error;
}

void
quotas_hash(const struct namespace *namespace, struct state_hash *sum)
{
	for (size_t i = 0; i < namespace->quotas.count; i++) {
		const struct quota *quota = namespace->quotas.quotas[i];

		sum->low += quota->use.nodes * quota->keys[0];
		sum->high += quota->use.bytes * quota->keys[1];
	}
}

/* ---- charging ---- */

void
quota_add(struct namespace *namespace, struct quota *quota, uint64_t nodes, uint64_t bytes)
{
	const struct undo *undo = &namespace->undo;

	if (undo->is_active && quota->recorded != undo->number) {
		quota->recorded = undo->number;
		quota->before = quota->use;
	}
	quota->use.nodes += nodes;
	quota->use.bytes += bytes;
	namespace->hash.low += nodes * quota->keys[0];
	namespace->hash.high += bytes * quota->keys[1];
	quota->is_dirty = true;
	touch(&namespace->quotas, quota);
}

bool
quota_has_counted(const struct quota *quota, struct slice parent, struct slice name)
{
	bool is_deeper = !slice_equal(parent, quota->limits.path);
	int order;

	if (!quota->use.is_counting || PLANTED(QUOTA_COUNTS_TWICE))
		return true;
	if (is_deeper != quota->is_deeper)
		return quota->is_deeper;
	order = slice_compare(parent, buffer_slice(&quota->parent));
	return order < 0 || (order == 0 && slice_compare(name, buffer_slice(&quota->name)) <= 0);
}

static void
charge(struct namespace *namespace, struct quota *quota, struct slice path, uint64_t nodes,
       uint64_t bytes)
{
	bool is_own = path.size == quota->limits.path.size;

	if (quota->use.is_counting && !is_own &&
	    !quota_has_counted(quota, path_parent(path), path_name(path)))
		return;
	quota_add(namespace, quota, nodes, bytes);
	if (quota->use.is_counting && !is_own &&
	    slice_equal(path_parent(path), buffer_slice(&quota->parent)))
		quota->use.parent_bytes += bytes;
}

static void
add_above(struct quota_table *quotas, struct slice path, unsigned depth)
{
	struct quota_above *above = &quotas->above;
	struct quota *quota = (quotas->depths >> depth & 1) != 0 ? find(quotas, path) : NULL;

	if (quota != NULL)
		above->quotas[above->count++] = quota;
}

static void
look_above(struct quota_table *quotas, struct slice parent)
{
	struct quota_above *above = &quotas->above;

	above->count = 0;
	above->depth = 0;
	add_above(quotas, slice_of("/"), 0);
	for (size_t end = 1; !path_is_root(parent) && end <= parent.size; end++)
		if (end == parent.size || parent.bytes[end] == '/')
			add_above(quotas, (struct slice){parent.bytes, end}, ++above->depth);
	above->parent_count = above->count;
	buffer_clear(&above->parent);
	buffer_append(&above->parent, parent.bytes, parent.size);
	CHECK(!above->parent.failed);
}

static bool
is_child(struct slice path, struct slice parent)
{
	size_t start = path_is_root(parent) ? 1 : parent.size + 1;

	return parent.size > 0 && path.size > start && path.bytes[start - 1] == '/' &&
	       memcmp(path.bytes, parent.bytes, parent.size) == 0 &&
	       memchr(path.bytes + start, '/', path.size - start) == NULL;
}

/* Those at PATH and above it, from the root on. */
static const struct quota_above *
above(struct quota_table *quotas, struct slice path)
{
	struct quota_above *above = &quotas->above;

	if (!is_child(path, buffer_slice(&above->parent)))
		look_above(quotas, path_is_root(path) ? path : path_parent(path));
	above->count = above->parent_count;
	if (!path_is_root(path))
		add_above(quotas, path, above->depth + 1);
	return above;
}

/* What is deeper than a quota itself defines nothing. */
static void
note_definition(struct quota_table *quotas, struct slice path)
{
	if (path_is_within(path, slice_of(QUOTAS_PATH)) && path_depth(path) <= 3)
		quotas->is_outdated = true;
}

bool
quotas_charge(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes)
{
	struct quota_table *quotas = &namespace->quotas;
	const struct quota_above *found;
	bool is_below = false;

	if (path_is_reserved(path)) {
		note_definition(quotas, path);
		return false;
	}
	if (quotas->count == 0)
		return false;
	found = above(quotas, path);
	for (unsigned i = 0; i < found->count; i++) {
		charge(namespace, found->quotas[i], path, nodes, bytes);
		is_below |= found->quotas[i]->limits.path.size < path.size;
		if (PLANTED(QUOTA_OUTERMOST_ONLY))
			break;
	}
	return is_below;
}

/* ---- cuts ---- */

/* Of the rows below PATH, which is below QUOTA: 1: all are counted, -1: none is, 0: some may be. */
static int
compare_progress(const struct quota *quota, struct slice path)
{
	struct slice at = buffer_slice(&quota->parent);

	if (!quota->use.is_counting)
		return 1;
	if (slice_equal(path, quota->limits.path))
		return 0;
	if (!quota->is_deeper || slice_compare(at, path) < 0)
		return -1;
	/* Parents below PATH are PATH itself, and from "PATH/" up to "PATH0". */
	if (at.size > path.size && memcmp(at.bytes, path.bytes, path.size) == 0)
		return at.bytes[path.size] >= '0';
	return !slice_equal(at, path);
}

static void
cut_below(struct namespace *namespace, struct quota *quota, struct slice path, uint64_t nodes,
          uint64_t bytes)
{
	int progress = compare_progress(quota, path);

	if (progress > 0)
		quota_add(namespace, quota, 0 - nodes, 0 - bytes);
	if (progress == 0) {
		quota_add(namespace, quota, 0, 0);
		quota->use.begins_anew = true;
	}
}

void
quotas_cut_off(struct namespace *namespace, struct slice path, uint64_t nodes, uint64_t bytes)
{
	struct quota_table *quotas = &namespace->quotas;

	if (path_is_reserved(path)) {
		note_definition(quotas, path);
		return;
	}
	for (size_t i = 0; i < quotas->count; i++) {
		struct quota *quota = quotas->quotas[i];

		if (path_is_within(path, quota->limits.path)) {
			cut_below(namespace, quota, path, nodes, bytes);
		} else if (path_is_within(quota->limits.path, path)) {
			quota_add(namespace, quota, 0 - quota->use.nodes, 0 - quota->use.bytes);
			quota->use.is_counting = false;
		}
	}
}

void
quotas_roll_back(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;

	if (PLANTED(QUOTA_KEPT_BY_UNDO))
		return;
	for (size_t i = 0; i < quotas->touched_count; i++)
		if (quotas->touched[i]->recorded == namespace->undo.number)
			quotas->touched[i]->use = quotas->touched[i]->before;
}

/* ---- definitions ---- */

typedef int definition_function(struct namespace *namespace, struct slice name, uint8_t kind,
                                struct slice data, struct answer *answer);

/* Until ANSWER has an error. */
static int
each_definition(struct namespace *namespace, definition_function *each, struct answer *answer)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHILDREN);
	struct slice parent = slice_of(QUOTAS_PATH);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	bind_text(statement, 1, parent);
	bind_text(statement, 2, slice_of(""));
	while (answer->error == SYNOD_OK &&
	       (error = statement_step(namespace, STATEMENT_CHILDREN, &has_row)) == SYNOD_OK &&
	       has_row) {
		struct node_stat stat;
		struct slice data;

		if (cuts_hide(namespace, parent, column_u64(statement, 1 + NODE_ERA)))
			continue;
		node_of_row(statement, 1, &stat, &data);
		error = each(namespace, column_text(statement, 0), stat.kind, data, answer);
		if (error != SYNOD_OK)
			break;
	}
	statement_reset(namespace, STATEMENT_CHILDREN);
	return error;
}

static int
check_definition(struct namespace *namespace, struct slice name, uint8_t kind, struct slice data,
                 struct answer *answer)
{
	struct buffer path = BUFFER_EMPTY;
	struct quota_limits limits;
	const char *why = NULL;

	(void)namespace;
	if (!quota_parse(data, &limits, &why))
		return answer_error(answer, SYNOD_BAD_ARGUMENT, why);
	if (kind != NODE_PERSISTENT)
		return answer_error(answer, SYNOD_BAD_ARGUMENT, "a quota is a persistent node");
	quota_path(&path, limits.path);
	CHECK(!path.failed);
	if (!slice_equal(path_name(buffer_slice(&path)), name))
		answer_error(answer, SYNOD_BAD_ARGUMENT,
		             "the quota of this path has another name: `synod quota set` knows it");
	buffer_fini(&path);
	return SYNOD_OK;
}

static int
check_definitions(struct namespace *namespace, struct answer *answer)
{
	struct node *node;
	int error = node_find(namespace, slice_of(QUOTAS_PATH), &node);

	if (error != SYNOD_OK || node == NULL)
		return error;
	if (node->stat.children > QUOTAS_MAX)
		return answer_error(answer, SYNOD_LIMIT, "an ensemble has at most 1000 quotas");
	return each_definition(namespace, check_definition, answer);
}

static int
take_definition(struct namespace *namespace, struct slice name, uint8_t kind, struct slice data,
                struct answer *answer)
{
	struct quota_limits limits;
	struct quota *quota;
	int error = SYNOD_OK;

	(void)name;
	(void)answer;
	if (kind != NODE_PERSISTENT || !quota_parse(data, &limits, NULL))
		return SYNOD_OK;
	quota = find(&namespace->quotas, limits.path);
	if (quota == NULL) {
		quota = table_add(&namespace->quotas, limits.path);
		error = quota_begin(namespace, quota);
	}
	set_limits(quota, limits.nodes, limits.bytes, limits.soft_percent);
	quota->is_defined = true;
	quota->is_dirty = true;
	return error;
}

static int
table_remove(struct namespace *namespace, struct quota *quota)
{
	struct quota **link = bucket_of(&namespace->quotas, quota->hash);
	int error;

	while (*link != quota)
		link = &(*link)->next;
	*link = quota->next;
	quota_add(namespace, quota, 0 - quota->use.nodes, 0 - quota->use.bytes);
	bind_text(statement_of(namespace, STATEMENT_QUOTA_DELETE), 1, quota->limits.path);
	error = statement_run(namespace, STATEMENT_QUOTA_DELETE);
	quota_free(quota);
	return error;
}

static int
forget_undefined(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;
	size_t count = 0;
	int error = SYNOD_OK;

	forget_above(quotas);
	quotas->depths = 0;
	quotas->touched_count = 0;
	for (size_t i = 0; i < quotas->count; i++) {
		struct quota *quota = quotas->quotas[i];

		if (!quota->is_defined && error == SYNOD_OK) {
			error = table_remove(namespace, quota);
			continue;
		}
		quota->is_touched = false;
		quota->is_defined = false;
		quotas->depths |= UINT64_C(1) << path_depth(quota->limits.path);
		quotas->quotas[count++] = quota;
	}
	quotas->count = count;
	quotas->touched_count = 0;
	return error;
}

/* All are looked at again: a thousand take a millisecond. */
static int
redefine(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;
	struct answer answer = {0};
	int error = each_definition(namespace, take_definition, &answer);

	if (error == SYNOD_OK)
		error = forget_undefined(namespace);
	for (size_t i = 0; i < quotas->count; i++)
		touch(quotas, quotas->quotas[i]);
	return error;
}

/* ---- the soft share ---- */

static bool
reaches(const struct quota *quota, uint64_t percent, char text[64])
{
	const struct quota_limits *limits = &quota->limits;

	if (limits->bytes != QUOTA_NONE && quota->use.bytes >= share_of(limits->bytes, percent)) {
		snprintf(text, 64, "bytes %" PRIu64 " of %" PRIu64, quota->use.bytes,
		         limits->bytes);
		return true;
	}
	if (limits->nodes != QUOTA_NONE && quota->use.nodes >= share_of(limits->nodes, percent)) {
		snprintf(text, 64, "nodes %" PRIu64 " of %" PRIu64, quota->use.nodes,
		         limits->nodes);
		return true;
	}
	return false;
}

/* Somebody may have deleted or made it himself. */
static int
show_warning(struct namespace *namespace, struct slice path, struct slice text)
{
	struct node *node, *parent;
	int error = node_find(namespace, path_parent(path), &parent);

	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || parent == NULL)
		return error;
	if (node != NULL)
		return text.size > 0              ? node_write(namespace, node, text)
		       : node->stat.children == 0 ? node_delete(namespace, parent, node)
		                                  : SYNOD_OK;
	if (text.size == 0)
		return SYNOD_OK;
	error = cuts_make_way(namespace, path);
	if (error == SYNOD_OK)
		node_create(namespace, parent, path, text, NULL, &node);
	return error;
}

static int
warn(struct namespace *namespace, struct quota *quota)
{
	struct buffer *warnings = &namespace->quotas.warnings;
	struct buffer path = BUFFER_EMPTY;
	uint64_t percent = quota->limits.soft_percent;
	char text[64] = "";
	int error;

	if (!quota->has_warned && quota->use.nodes < quota->soft_nodes &&
	    quota->use.bytes < quota->soft_bytes)
		return SYNOD_OK;
	/* Use that goes up and down at the share is told once. */
	if (reaches(quota, quota->has_warned ? percent - percent / 10 : percent, text) ==
	    quota->has_warned)
		return SYNOD_OK;
	quota->has_warned = !quota->has_warned;
	quota->is_dirty = true;
	if (!quota->has_warned)
		text[0] = '\0';
	quota_path(&path, quota->limits.path);
	path_join(&path, slice_of(""), slice_of(QUOTA_WARNING));
	CHECK(!path.failed);
	error = show_warning(namespace, buffer_slice(&path), slice_of(text));
	buffer_fini(&path);
	if (quota->has_warned && warnings->size < PATH_SIZE_MAX * 16) {
		pack_string(warnings, quota->limits.path);
		pack_string(warnings, slice_of(text));
	}
	return error;
}

void
namespace_take_warnings(struct namespace *namespace,
                        void (*each)(void *context, struct slice path, struct slice text),
                        void *context)
{
	struct buffer *warnings = &namespace->quotas.warnings;
	struct cursor cursor;

	if (warnings->size == 0)
		return;
	cursor_init(&cursor, buffer_slice(warnings));
	while (cursor.at < cursor.end && !cursor.failed) {
		struct slice path = cursor_string(&cursor);

		each(context, path, cursor_string(&cursor));
	}
	buffer_clear(warnings);
}

/* ---- the end of a command ---- */

int
quotas_settle(struct namespace *namespace)
{
	struct quota_table *quotas = &namespace->quotas;
	bool is_new = quotas->is_outdated && namespace->level >= 1;
	int error = is_new ? redefine(namespace) : SYNOD_OK;

	quotas->is_outdated = false;
	for (size_t i = 0; i < quotas->touched_count && error == SYNOD_OK; i++)
		if (quotas->touched[i]->use.begins_anew)
			error = quota_begin(namespace, quotas->touched[i]);
	if (is_new && error == SYNOD_OK)
		error = quotas_count(namespace);
	for (size_t i = 0; i < quotas->touched_count && error == SYNOD_OK; i++)
		error = warn(namespace, quotas->touched[i]);
	for (size_t i = 0; i < quotas->touched_count; i++)
		quotas->touched[i]->is_touched = false;
	quotas->touched_count = 0;
	return error;
}

/* ---- limits ---- */

static int
refuse(struct namespace *namespace, const struct quota *quota, const char *what, uint64_t limit,
       uint64_t use, struct answer *answer)
{
	struct buffer *why = &namespace->quotas.why;
	char text[160];
	int size = snprintf(text, sizeof text, " may have %" PRIu64 " %s%s and would have %" PRIu64,
	                    limit, what, limit == 1 ? "" : "s", use);

	buffer_clear(why);
	buffer_append(why, quota->limits.path.bytes, quota->limits.path.size);
	buffer_append(why, text, (size_t)size + 1);
	CHECK(!why->failed);
	return answer_error(answer, SYNOD_QUOTA, (const char *)why->bytes);
}

int
quotas_judge(struct namespace *namespace, struct answer *answer)
{
	const struct quota_table *quotas = &namespace->quotas;

	CHECK(namespace->undo.is_active);

	safety_judge(namespace, answer);
	if (answer->error != SYNOD_OK)
		return SYNOD_OK;
	if (quotas->is_outdated && namespace->level >= 1) {
		int error = check_definitions(namespace, answer);

		if (error != SYNOD_OK || answer->error != SYNOD_OK)
			return error;
	}
	for (size_t i = 0; i < quotas->touched_count; i++) {
		const struct quota *quota = quotas->touched[i];
		const struct quota_use *use = &quota->use, *before = &quota->before;

		if (quota->recorded != namespace->undo.number || use->begins_anew)
			continue;
		if (use->nodes > quota->limits.nodes && use->nodes > before->nodes)
			return refuse(namespace, quota, "node", quota->limits.nodes, use->nodes,
			              answer);
		if (use->bytes > quota->limits.bytes && use->bytes > before->bytes &&
		    !safety_is_quota_exempt(namespace))
			return refuse(namespace, quota, "byte", quota->limits.bytes, use->bytes,
			              answer);
	}
	return SYNOD_OK;
}

/* Can OPERATION make a node that may have a quota of its own, under a name that is not known yet?
 */
static bool
names_itself(const struct quota_table *quotas, const struct operation *operation)
{
	bool is_contender = operation->op == OP_ACQUIRE;

	return (is_contender || (operation->flags & OP_SEQUENTIAL) != 0) &&
	       (quotas->depths >> (path_depth(operation->path) + is_contender) & 1) != 0;
}

static bool
may_be_refused(struct namespace *namespace, const struct operation *operation)
{
	struct quota_table *quotas = &namespace->quotas;
	const struct quota_above *found;

	if (operation->op == OP_DELETE || operation->op == OP_RELEASE ||
	    op_class(operation->op) != OP_CLASS_WRITE)
		return false;
	if (path_is_reserved(operation->path) || namespace->safety.space != COMMAND_SPACE_AMPLE)
		return true;
	if (quotas->count == 0)
		return false;
	if (operation->op == OP_CREATE_ONCE || names_itself(quotas, operation))
		return true;
	found = above(quotas, operation->path);
	for (unsigned i = 0; i < found->count; i++) {
		const struct quota *quota = found->quotas[i];

		if (quota->use.nodes + GROWTH_NODES > quota->limits.nodes ||
		    quota->use.bytes + operation->data.size > quota->limits.bytes)
			return true;
	}
	return false;
}

int
quotas_run(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	size_t start = answer->result->size;
	int error;

	if (!may_be_refused(namespace, operation))
		return operation_run(namespace, operation, answer);
	undo_begin(namespace);
	error = operation_run(namespace, operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = quotas_judge(namespace, answer);
	if (error != SYNOD_OK)
		return error;
	if (answer->error == SYNOD_OK)
		return undo_forget(namespace);
	answer->result->size = start;
	return undo_rollback(namespace);
}
