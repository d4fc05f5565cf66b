/* Deletes the nodes of a session or lease that ends, in slices. */
#include "server/namespace/session/ending.h"

#include "server/namespace/discovery/brake.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/store.h"
#include "server/namespace/session/owned.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/protocol/kv_key.h"

/* Rows that are read before the first of their nodes changes. */
#define BATCH 256

struct ending {
	struct namespace *namespace;
	const struct session *owner;
	enum change_cause cause;
	struct kv_session_terms terms;
	bool has_terms;
	uint64_t count;
	bool is_interrupted; /* the slice is full, and nodes may remain */
	struct buffer last;  /* the parent and name of the last row that was read */
	struct buffer paths; /* of the batch, packed */
};

typedef int node_step(struct ending *ending, struct slice path);

/* Read the next batch of rows whose parents sort before END. */
static int
gather_batch(struct ending *ending, struct slice end, bool *has_more)
{
	struct namespace *namespace = ending->namespace;
	sqlite3_stmt *statement =
		owned_select(namespace, ending->owner->id, buffer_slice(&ending->last));
	struct buffer *path = &namespace->name;
	int error = SYNOD_OK;

	buffer_clear(&ending->paths);
	buffer_clear(path);
	for (unsigned i = 0; i < BATCH; i++) {
		bool is_hidden;

		error = owned_step(namespace, has_more, &is_hidden);
		*has_more = *has_more && slice_compare(column_text(statement, 0), end) < 0;
		if (error != SYNOD_OK || !*has_more)
			break;
		/* The row's own name: any number of hidden rows can have one path. */
		buffer_clear(path);
		path_join(path, column_text(statement, 0), column_text(statement, 1));
		if (!is_hidden)
			pack_string(&ending->paths, buffer_slice(path));
	}
	statement_reset(namespace, STATEMENT_OWNED);
	buffer_clear(&ending->last);
	buffer_append(&ending->last, path->bytes, path->size);
	CHECK(!path->failed);
	CHECK(!ending->paths.failed);
	CHECK(!ending->last.failed);
	return error;
}

/* Call STEP for the owned nodes that follow the path AFTER and whose parents sort before END. */
static int
each_owned(struct ending *ending, struct slice after, struct slice end, node_step *step)
{
	struct namespace *namespace = ending->namespace;
	int error = nodes_write_back(namespace);
	bool has_more = true;

	buffer_clear(&ending->last);
	buffer_append(&ending->last, after.bytes, after.size);
	while (error == SYNOD_OK && has_more && !ending->is_interrupted) {
		struct cursor paths;

		error = gather_batch(ending, end, &has_more);
		cursor_init(&paths, buffer_slice(&ending->paths));
		while (error == SYNOD_OK && paths.at < paths.end) {
			error = step(ending, cursor_string(&paths));
			if (meter_slice_is_full(namespace))
				break;
		}
		ending->is_interrupted =
			meter_slice_is_full(namespace) && (has_more || paths.at < paths.end);
		/* A step may have deleted later nodes, whose rows must not be charged. */
		if (error == SYNOD_OK && has_more &&
		    level_has(namespace->level, RULE_METERED_WRITES))
			error = nodes_write_back(namespace);
	}
	return error;
}

static int
delete_or_suspect(struct namespace *namespace, struct slice path, const struct session *owner)
{
	struct node *node, *parent;
	bool is_kept;
	int error = node_find_with_parent(namespace, path, &node, &parent);

	if (error != SYNOD_OK)
		return error;
	CHECK(node->stat.owner == owner->id);
	error = kv_keep_if_held(namespace, node, &is_kept);
	if (error != SYNOD_OK || is_kept)
		return error;
	if (brake_spares(namespace, parent, node)) {
		brake_suspect(namespace, node, owner->timeout_ms);
		return SYNOD_OK;
	}
	error = node_delete(namespace, parent, node);
	return error == SYNOD_OK ? kv_on_deleted(namespace, path, false) : error;
}

static int
delete_node(struct ending *ending, struct slice path)
{
	struct namespace *namespace = ending->namespace;
	struct node *node = NULL;
	int error = nodes_trim(namespace);

	ending->count++;
	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node);
	if (error != SYNOD_OK)
		return error;
	if ((node == NULL || node->stat.owner != ending->owner->id) && kv_path_is_internal(path))
		return SYNOD_OK; /* metadata that went with its key */
	namespace->cause = ending->cause;
	error = delete_or_suspect(namespace, path, ending->owner);
	namespace->cause = CAUSE_REQUEST;
	return error == SYNOD_OK ? history_relieve(namespace) : error;
}

/* A later slice also deletes what the release leaves, so that the next one gets further. */
static int
release_key(struct ending *ending, struct slice path)
{
	struct namespace *namespace = ending->namespace;
	int error = SYNOD_OK;

	if (!ending->has_terms)
		error = kv_session_terms(namespace, ending->owner->id, &ending->terms);
	ending->has_terms = true;
	if (error == SYNOD_OK)
		error = kv_on_holder_end(namespace, path, ending->owner, &ending->terms,
		                         ending->cause);
	return error == SYNOD_OK && session_is_retired(ending->owner) ? delete_node(ending, path)
	                                                              : error;
}

/* Consul's keys come first, because the node that describes the session says what becomes of them.
 */
static int
run_slice(struct ending *ending)
{
	int error = SYNOD_OK;

	CHECK(!ending->namespace->undo.is_active);

	if (level_has(ending->namespace->level, RULE_REPLICATED_KV) && ending->owner->is_lease)
		error = each_owned(ending, slice_of(KV_METADATA_PATH "/\1"),
		                   slice_of(KV_METADATA_PATH "0"), release_key);
	if (error == SYNOD_OK)
		error = each_owned(ending, slice_of("/"), slice_of("0"), delete_node);
	buffer_fini(&ending->last);
	buffer_fini(&ending->paths);
	return error;
}

int
ending_begin(struct namespace *namespace, struct session *owner, enum change_cause cause,
             uint64_t *count)
{
	struct ending ending = {.namespace = namespace, .owner = owner, .cause = cause};
	int error;

	meter_begin_slice(namespace, METER_SLICE_LARGE);
	error = owner->has_owned ? run_slice(&ending) : SYNOD_OK;
	*count = ending.count;
	if (error != SYNOD_OK)
		return error;
	if (!ending.is_interrupted)
		return session_end(namespace, owner);
	session_retire(namespace, owner, cause);
	return SYNOD_OK;
}

int
ending_continue(struct namespace *namespace)
{
	const struct session_table *sessions = &namespace->sessions;
	int error = SYNOD_OK;

	meter_begin_slice(namespace, METER_SLICE_SMALL);
	while (error == SYNOD_OK && sessions->retired_count > 0 &&
	       !meter_slice_is_full(namespace)) {
		struct session *owner = sessions->retired[0];
		struct ending ending = {
			.namespace = namespace, .owner = owner, .cause = session_end_cause(owner)};

		error = run_slice(&ending);
		if (error == SYNOD_OK && !ending.is_interrupted)
			error = session_end(namespace, owner);
	}
	return error;
}
