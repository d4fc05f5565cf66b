/*
 * The operations that scan rows in the order of their revisions: VERSIONS, FORGET and UNCHANGED.
 *
 * A position is the text "REVISION.PLACE" of the last row that a page has examined.  The scan of a
 * subtree passes the rows of all paths, so a page may be empty although another follows.
 */
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/versions/query.h"
#include "server/namespace/versions/scopes.h"
#include "shared/protocol/path.h"

constexpr size_t POSITION_SIZE = 48;

static bool
parse_position(struct slice text, struct version_position *position)
{
	uint64_t *number = &position->revision;

	*position = (struct version_position){};
	for (size_t i = 0; i < text.size; i++) {
		if (text.bytes[i] == '.' && number == &position->revision)
			number = &position->place;
		else if (text.bytes[i] < '0' || text.bytes[i] > '9' ||
		         ckd_mul(number, *number, 10) ||
		         ckd_add(number, *number, text.bytes[i] - '0'))
			return false;
	}
	return number == &position->place;
}

static struct slice
format_position(struct version_position position, char text[POSITION_SIZE])
{
	snprintf(text, POSITION_SIZE, "%" PRIu64 ".%" PRIu64, position.revision, position.place);
	return slice_of(text);
}

/* Return false after an error in ANSWER. */
static bool
begin_scan(const struct operation *operation, struct version_scan *scan, struct answer *answer)
{
	*scan = (struct version_scan){
		.node = (operation->flags & OP_RECURSIVE) != 0 ? (struct slice){} : operation->path,
		.is_backward = operation->is_newest_first,
		.at = {operation->is_newest_first ? UINT64_MAX : operation->from, 0},
	};
	if (operation->after.bytes == nullptr || parse_position(operation->after, &scan->at))
		return true;
	answer_error(answer, SYNOD_BAD_ARGUMENT, "the position is not that of an earlier page");
	return false;
}

/* Advance SCAN.  *PATH is absent unless its row is a version at or below TOP. */
static int
step(struct namespace *namespace, struct version_scan *scan, struct slice top, struct slice *path)
{
	int error = version_scan_step(namespace, scan);

	*path = scan->node.bytes != nullptr ? scan->node : buffer_slice(&scan->path);
	if (error == SYNOD_OK)
		error = meter_on_row(namespace, METER_COST_ROW, path->size, 0);
	if (error != SYNOD_OK || scan->id == 0 || scan->kind == VERSION_CUT ||
	    scan->kind == VERSION_GAP || !path_is_within(*path, top))
		*path = (struct slice){};
	return error;
}

/* ---- VERSIONS ---- */

struct listing {
	const struct operation *operation;
	struct query_page page;
	struct version_row row;
	struct old_node after;
};

static void
pack_text(struct buffer *out, struct slice text, bool is_shown)
{
	pack_optional_string(out, is_shown && text.size > 0 ? text : (struct slice){});
}

/* A row has the value before its change.  The value that its author wrote is in the next one. */
static int
pack_version(struct namespace *namespace, struct listing *listing)
{
	static const uint8_t kinds[] = {[VERSION_DELETED] = CHANGE_DELETED,
	                                [VERSION_WRITTEN] = CHANGE_MODIFIED,
	                                [VERSION_CREATED] = CHANGE_CREATED};
	const struct version_row *row = &listing->row;
	struct old_node *after = &listing->after;
	struct buffer *out = &namespace->items;
	bool with_data = (listing->operation->flags & OP_WITH_DATA) != 0;
	bool is_deletion = row->kind == VERSION_DELETED;
	bool shows_client = access_permits(namespace, ACCESS_ADMIN, slice_of("/"));
	int error = is_deletion
	                    ? meter_charge(namespace, METER_COST_QUERY, 0)
	                    : query_node_at(namespace, row->path, row->revision, with_data, after);

	if (error != SYNOD_OK)
		return error;
	bool is_kept = !is_deletion && after->state == OLD_EXISTS &&
	               after->value.modified == row->revision;
	uint64_t version = row->replaced.version + (row->kind == VERSION_WRITTEN);

	pack_array(out, 11);
	pack_string(out, row->path);
	pack_u64(out, row->revision);
	pack_u64(out, kinds[row->kind]);
	pack_u64(out, is_kept ? after->value.version : version);
	pack_u64(out, row->kind != VERSION_CREATED ? row->replaced.modified : 0);
	pack_u64(out, row->author.time_ms);
	pack_text(out, row->author.user, true);
	pack_text(out, row->author.client, shows_client);
	pack_text(out, row->author.address, shows_client);
	pack_bool(out, !is_deletion && !is_kept);
	pack_binary(out, is_kept && with_data ? after->value.data : (struct slice){});
	return SYNOD_OK;
}

/* Set *FITS to false if the current row of SCAN belongs to the next page. */
static int
list_row(struct namespace *namespace, struct listing *listing, const struct version_scan *scan,
         struct slice path, bool *fits)
{
	size_t start = namespace->items.size;
	bool may_see;

	if (scan->node.bytes != nullptr) /* query_node_at() needs the same statement */
		version_scan_pause(namespace, scan);
	int error = query_may_see(namespace, listing->operation->path, path, &may_see);

	listing->page.is_partial |= !may_see;
	if (error != SYNOD_OK || !may_see)
		return error;
	error = version_row_read(namespace, scan->id, false, &listing->row);
	if (error == SYNOD_OK)
		error = pack_version(namespace, listing);
	*fits = query_page_add(namespace, listing->operation, &listing->page, start);
	return error;
}

int
op_versions(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct listing listing = {.operation = operation};
	struct version_position last;
	struct version_scan scan;
	char text[POSITION_SIZE];
	uint64_t floor;
	bool fits = true, has_more;
	int error = query_begin_reading(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK || !begin_scan(operation, &scan, answer))
		return error;
	if (!scopes_overlap(namespace, operation->path, &floor))
		return query_refuse_uncovered(answer);
	listing.page = query_page_begin(namespace, operation);
	do {
		struct slice path;

		last = scan.at;
		error = step(namespace, &scan, operation->path, &path);
		has_more = scan.id != 0 && scan.at.revision >= operation->from;
		if (has_more && path.bytes != nullptr && scope_covering(namespace, path) != nullptr)
			error = list_row(namespace, &listing, &scan, path, &fits);
	} while (error == SYNOD_OK && has_more && fits && !query_has_worked_enough(namespace));
	version_scan_pause(namespace, &scan);
	if (error == SYNOD_OK)
		query_page_answer(namespace, &listing.page,
		                  has_more ? format_position(fits ? scan.at : last, text)
		                           : (struct slice){},
		                  floor, answer);
	buffer_fini(&scan.path);
	buffer_fini(&listing.row.storage);
	buffer_fini(&listing.after.row.storage);
	return error;
}

/* ---- FORGET ---- */

static int
erase_value(struct namespace *namespace, uint64_t id, uint64_t *count)
{
	struct version_row row = {};
	int error = version_row_read(namespace, id, false, &row);

	if (error == SYNOD_OK && row.replaced.has_data && !row.is_forgotten) {
		meter_charge(namespace, 2 * METER_COST_CHANGE, row.size);
		++*count;
		error = version_row_delete(namespace, &row);
		row.is_forgotten = true;
		if (error == SYNOD_OK)
			error = version_row_insert(namespace, &row);
	}
	buffer_fini(&row.storage);
	return error;
}

static int
erase_page(struct namespace *namespace, struct slice top, struct version_scan *scan,
           uint64_t *count)
{
	int error;

	do {
		struct slice path;

		error = step(namespace, scan, top, &path);
		if (path.bytes != nullptr) {
			version_scan_pause(namespace, scan);
			meter_charge(namespace, METER_COST_QUERY, 0);
			error = erase_value(namespace, scan->id, count);
		}
	} while (error == SYNOD_OK && scan->id != 0 && !query_has_worked_enough(namespace));
	version_scan_pause(namespace, scan);
	return error;
}

/* The rows of a tombstone would get their values later, so the scan waits for them. */
int
op_forget(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct version_scan scan;
	char text[POSITION_SIZE];
	uint64_t count = 0;
	bool is_pending;
	int error = query_check(namespace, operation, ACCESS_ADMIN, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK || !acl_require_key(namespace, answer) ||
	    !begin_scan(operation, &scan, answer))
		return error;
	error = query_has_pending_cut(namespace, operation->path, 0, &is_pending);
	if (error == SYNOD_OK)
		error = is_pending ? cuts_purge(namespace)
		                   : erase_page(namespace, operation->path, &scan, &count);
	bool has_more = is_pending || scan.id != 0;

	if (error == SYNOD_OK && !has_more)
		error = history_drop(namespace);
	pack_array(answer->result, 2);
	pack_u64(answer->result, count);
	pack_optional_string(answer->result,
	                     has_more ? format_position(scan.at, text) : (struct slice){});
	buffer_fini(&scan.path);
	return error;
}

/* ---- UNCHANGED ---- */

int
op_unchanged(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct version_scan scan = {.at = {operation->from, VERSION_PLACE_END}};
	uint64_t floor;
	bool has_changed;
	int error = query_check(namespace, operation, ACCESS_HISTORY, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (scope_covering(namespace, operation->path) == nullptr)
		return query_refuse_uncovered(answer);
	if (scopes_overlap(namespace, operation->path, &floor) && operation->from < floor)
		return answer_error(answer, SYNOD_COMPACTED,
		                    "the versions of this subtree begin after that revision");
	error = query_has_pending_cut(namespace, operation->path, operation->from, &has_changed);
	while (error == SYNOD_OK && !has_changed) {
		struct slice path;

		error = step(namespace, &scan, operation->path, &path);
		has_changed = path.bytes != nullptr;
		if (scan.id == 0)
			break;
	}
	version_scan_pause(namespace, &scan);
	buffer_fini(&scan.path);
	if (error == SYNOD_OK && has_changed)
		return answer_error(answer, SYNOD_CONFLICT, "the subtree has changed");
	pack_array(answer->result, 0);
	return error;
}
