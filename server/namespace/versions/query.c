/* Permissions, the lookup of an old state, and pages, for the operations on stored versions. */
#include "server/namespace/versions/query.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/versions/scopes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

constexpr unsigned READING = ACCESS_READ | ACCESS_HISTORY;

/* A page may use this fraction of a request's budget: about as much as a page of a listing. */
constexpr uint64_t PAGE_WORK_SHARE = 80;
constexpr uint64_t PAGE_MEMORY_MAX = 4 << 20;

/* ---- refusals ---- */

int
query_check(struct namespace *namespace, const struct operation *operation, unsigned rights,
            struct answer *answer)
{
	if (!level_has_op(namespace->level, operation->op))
		return answer_error(answer, SYNOD_UNSUPPORTED,
		                    "stored versions need feature level 9 (synod 0.11.0)");
	if (rights != 0 && !access_permits(namespace, rights, operation->path))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_at(namespace, rights, operation->path, nullptr));
	return operation_check(namespace, operation, answer);
}

int
query_refuse_uncovered(struct answer *answer)
{
	return answer_error(answer, SYNOD_COMPACTED,
	                    "no versions are kept for this path: see `synod versions keep`");
}

int
query_refuse_below(struct answer *answer, uint64_t floor)
{
	char text[96];

	snprintf(text, sizeof text, "the versions of this subtree begin at revision %" PRIu64,
	         floor);
	pack_string(answer->result, slice_of(text));
	return answer_error(answer, SYNOD_COMPACTED, nullptr);
}

int
query_has_pending_cut(struct namespace *namespace, struct slice path, uint64_t since,
                      bool *is_pending)
{
	struct version_row row = {};
	int error = SYNOD_OK;

	for (size_t i = 0; i < namespace->cuts.count && error == SYNOD_OK && row.id == 0; i++) {
		const struct cut *cut = &namespace->cuts.cuts[i];
		struct slice top = kv_governing_path(
			(struct slice){(const uint8_t *)cut->path, cut->path_size});
		uint64_t id = version_id_of_cut(cut->id);

		if (cut->revision > since &&
		    (path_is_within(path, top) || path_is_within(top, path)))
			error = version_row_find(namespace, id, id, false, &row);
	}
	*is_pending = row.id != 0;
	buffer_fini(&row.storage);
	return error;
}

int
query_may_see(struct namespace *namespace, struct slice top, struct slice path, bool *may_see)
{
	const struct requester caller = acl_caller(namespace);
	bool is_restricted = false;
	int error = SYNOD_OK;

	*may_see = access_permits(namespace, READING, path) &&
	           namespace_acl_view(namespace, &caller, top, path, ACL_PRESENT) == ACL_VIEW_ALL;
	if (*may_see && namespace->versions.restricted_count > 0 &&
	    !namespace_acl_is_bypassed(namespace, &caller))
		error = version_row_is_restricted(namespace, path, &is_restricted);
	*may_see &= !is_restricted;
	return error;
}

int
query_begin_reading(struct namespace *namespace, const struct operation *operation,
                    struct answer *answer)
{
	bool may_see, is_pending;
	int error = query_check(namespace, operation, READING, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = query_may_see(namespace, operation->path, operation->path, &may_see);
	if (error == SYNOD_OK && !may_see)
		return answer_error(answer, SYNOD_DENIED,
		                    "an ACL hides this node or has hidden it, so only an "
		                    "administrator of the ensemble can read its versions");
	if (error == SYNOD_OK)
		error = query_has_pending_cut(namespace, operation->path, 0, &is_pending);
	if (error == SYNOD_OK && is_pending)
		return answer_error(answer, SYNOD_RETRY,
		                    "the versions of a large deletion are still being stored");
	return error;
}

/* ---- old states ---- */

int
query_node_at(struct namespace *namespace, struct slice path, uint64_t revision, bool with_data,
              struct old_node *node)
{
	struct version_scan next = {.node = path, .at = {revision, VERSION_PLACE_END}};
	bool exists;
	int error = nodes_trim(namespace);

	node->row.id = 0;
	if (error == SYNOD_OK)
		error = node_find(namespace, path, &node->live);
	if (error == SYNOD_OK)
		error = version_scan_next(namespace, &next);
	if (error == SYNOD_OK && next.id != 0)
		error = version_row_read(namespace, next.id, with_data, &node->row);
	if (error != SYNOD_OK)
		return error;
	if (next.id != 0) {
		exists = next.kind != VERSION_CREATED;
		node->value = node->row.replaced;
	} else {
		exists = node->live != nullptr && scope_admits(namespace, &node->live->stat);
		node->value = exists ? version_state_of(&node->live->stat, node_data(node->live))
		                     : (struct version_state){};
	}
	node->state = exists ? OLD_EXISTS : OLD_ABSENT;
	if (node->value.modified > revision || (next.id != 0 && node->row.is_forgotten) ||
	    (!exists && revision < scope_covering(namespace, path)->floor))
		node->state = OLD_GONE;
	return meter_charge(namespace, 2 * METER_COST_QUERY, with_data ? next.size : 0);
}

/* ---- pages ---- */

struct query_page
query_page_begin(struct namespace *namespace, const struct operation *operation)
{
	buffer_clear(&namespace->items);
	return (struct query_page){
		.is_partial = (operation->flags & OP_RECURSIVE) != 0 &&
	                      !access_permits_below(namespace, READING, operation->path)};
}

bool
query_page_add(struct namespace *namespace, const struct operation *operation,
               struct query_page *page, size_t start)
{
	if (page->count >= (operation->limit > 0 ? operation->limit : LIST_LIMIT_MAX) ||
	    (page->count > 0 && namespace->items.size > namespace->options.page_bytes)) {
		namespace->items.size = start;
		return false;
	}
	page->count++;
	return true;
}

bool
query_has_worked_enough(const struct namespace *namespace)
{
	return namespace->meter.work > namespace->options.work_max / PAGE_WORK_SHARE ||
	       namespace->meter.memory > PAGE_MEMORY_MAX;
}

void
query_page_answer(struct namespace *namespace, const struct query_page *page, struct slice next,
                  uint64_t floor, struct answer *answer)
{
	pack_array(answer->result, 4);
	pack_array(answer->result, page->count);
	pack_raw(answer->result, buffer_slice(&namespace->items));
	pack_optional_string(answer->result, next);
	pack_u64(answer->result, floor);
	pack_bool(answer->result, page->is_partial);
}
