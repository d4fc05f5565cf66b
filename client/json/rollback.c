/* Decides what a rollback does with each node that differs, and builds its transaction. */
#include "client/json/rollback.h"

#include <stdlib.h>
#include <string.h>

#include "client/internal/txn_check.h"
#include "client/json/node.h"
#include "client/json/sync_name.h"
#include "shared/base/check.h"
#include "shared/base/number.h"
#include "shared/protocol/path.h"

/* A batch is small enough that other clients hardly wait for it. */
constexpr size_t BATCH_WRITES_MAX = 500;
constexpr size_t BATCH_BYTES_MAX = 512 << 10;

constexpr size_t SEQUENCE_DIGITS = 10;

struct rollback_write {
	struct synod_write_options options;
	struct synod_condition conditions[2];
};

/* ---- deciding ---- */

static int
compare_steps(const void *a, const void *b)
{
	return path_compare(((const struct rollback_step *)a)->node->path,
	                    ((const struct rollback_step *)b)->node->path);
}

static struct rollback_step *
find_step(const struct rollback *plan, struct slice path)
{
	char text[PATH_SIZE_MAX + 1];
	const struct synod_old_node node = {.path = text};

	if (path.size > PATH_SIZE_MAX)
		return nullptr;
	memcpy(text, path.bytes, path.size);
	text[path.size] = '\0';
	return bsearch(&(struct rollback_step){.node = &node}, plan->steps, plan->count,
	               sizeof *plan->steps, compare_steps);
}

static void
refuse(struct rollback_step *step, int error, const char *reason)
{
	step->action = ROLLBACK_REFUSE;
	step->error = error;
	step->reason = reason;
}

/* As in a sync, a node whose children stay only loses its data. */
static void
decide_added(struct rollback_step *step)
{
	const struct synod_stat *now = &step->node->current;

	if (step->deleted_children == now->children && !step->is_needed) {
		step->action = ROLLBACK_DELETE;
		if (now->acl_summary != 0)
			step->reason = "its ACL is lost, so an undo needs --without-acls";
		return;
	}
	step->action = now->has_data ? ROLLBACK_UPDATE : ROLLBACK_KEEP;
	step->reason = now->has_data ? "it has children that stay, so it only loses its value"
	                             : "it has children that stay";
}

static void
skip_gone(struct rollback_step *step)
{
	step->action = ROLLBACK_KEEP;
	step->reason = step->is_needed && !step->node->has_current
	                       ? "its old state is no longer kept, so it returns without a value, "
	                         "as a parent"
	                       : "its old state is no longer kept, so it stays as it is";
}

static void
decide(struct rollback_step *step, unsigned flags)
{
	bool ignores_acls = (flags & ROLLBACK_WITHOUT_ACLS) != 0;
	const struct synod_old_node *node = step->node;
	const struct synod_stat *now = node->has_current ? &node->current : nullptr;
	bool is_hidden = now != nullptr && (now->acl_summary & SYNOD_ACL_READ) != 0;

	if (node->state == SYNOD_OLD_GONE && (flags & ROLLBACK_SKIP_GONE) != 0)
		skip_gone(step);
	else if (node->state == SYNOD_OLD_GONE)
		refuse(step, SYNOD_COMPACTED, "its state at that revision is no longer kept");
	else if (node->state == SYNOD_OLD_ABSENT)
		decide_added(step);
	else if (now != nullptr && now->kind != SYNOD_PERSISTENT && now->kind != SYNOD_LOCK)
		refuse(step, SYNOD_CONFLICT, "a node that is not persistent has taken its place");
	else if (node->was_restricted && now == nullptr && !ignores_acls)
		refuse(step, SYNOD_DENIED, "an ACL protected it, and ACLs cannot be restored");
	else if (node->was_restricted && node->data != nullptr && !is_hidden && !ignores_acls)
		refuse(step, SYNOD_DENIED, "an ACL hid its old value, and it has no such ACL now");
	else
		step->action = now != nullptr ? ROLLBACK_UPDATE : ROLLBACK_CREATE;
}

/* A recreated parent must not give the number of a restored sequential child to a new one. */
static void
raise_sequence(struct rollback_step *parent, const char *child)
{
	size_t size = strlen(child);
	uint64_t number;

	if (size > SEQUENCE_DIGITS &&
	    strspn(child + size - SEQUENCE_DIGITS, "0123456789") == SEQUENCE_DIGITS &&
	    number_parse(child + size - SEQUENCE_DIGITS, &number) && number >= parent->sequence_min)
		parent->sequence_min = number + 1;
}

static void
inform_ancestors(const struct rollback *plan, const struct rollback_step *step)
{
	struct slice path = slice_of(step->node->path);

	if (path_is_root(path))
		return;
	struct rollback_step *above = find_step(plan, path_parent(path));

	if (above != nullptr && step->action == ROLLBACK_DELETE)
		above->deleted_children++;
	if (step->action != ROLLBACK_CREATE)
		return;
	if (above != nullptr)
		raise_sequence(above, step->node->path);
	for (path = path_parent(path); above == nullptr && !path_is_root(path);
	     path = path_parent(path))
		above = find_step(plan, path_parent(path));
	if (above != nullptr)
		above->is_needed = true;
}

/* With its present list, the next sync sees the restored values as edits.  With the old list, it
 * would silently write the bad files again. */
static bool
is_present_sync_list(const struct synod_old_node *node)
{
	return node->state != SYNOD_OLD_ABSENT && node->has_current &&
	       slice_equal(path_name(slice_of(node->path)), slice_of(FILES_SYNC_NAME));
}

/* Report NODE in the step for its path, or else in a new one at END.  Return the new end. */
static struct rollback_step *
add_unversioned(struct rollback *plan, const struct synod_old_node *node, struct rollback_step *end)
{
	static const char reason[] =
		"a TTL node, a container or Consul flags have changed here, and are not restored";
	struct rollback_step *step = find_step(plan, slice_of(node->path));

	if (step != nullptr && step->reason == nullptr) {
		step->reason = reason;
		return end;
	}
	*end = (struct rollback_step){.node = node, .action = ROLLBACK_KEEP, .reason = reason};
	plan->counts[ROLLBACK_KEEP]++;
	return end + 1;
}

static void
decide_all(struct rollback *plan, const struct synod_past *past, unsigned flags)
{
	plan->steps = check_calloc(past->node_count + 1, sizeof *plan->steps);
	for (size_t i = 0; i < past->node_count; i++) {
		if (is_present_sync_list(&past->nodes[i]))
			plan->has_sync = true;
		else if (past->nodes[i].state != SYNOD_OLD_UNVERSIONED)
			plan->steps[plan->count++].node = &past->nodes[i];
	}
	qsort(plan->steps, plan->count, sizeof *plan->steps, compare_steps);
	for (size_t i = plan->count; i-- > 0;) {
		decide(&plan->steps[i], flags);
		inform_ancestors(plan, &plan->steps[i]);
		plan->counts[plan->steps[i].action]++;
	}
	struct rollback_step *end = plan->steps + plan->count;

	for (size_t i = 0; i < past->node_count; i++)
		if (past->nodes[i].state == SYNOD_OLD_UNVERSIONED)
			end = add_unversioned(plan, &past->nodes[i], end);
	plan->count = (size_t)(end - plan->steps);
}

/* ---- the transaction ---- */

/* SYNOD_OP_UNCHANGED sees neither ACLs nor nodes that are not versioned, so those have conditions.
 */
static void
add_write(struct rollback *plan, enum synod_op op, const struct rollback_step *step)
{
	const struct synod_old_node *node = step->node;
	struct rollback_write *write = &plan->writes[plan->write_count++];
	size_t count = 0;

	if (op == SYNOD_OP_SET && !node->current.has_data)
		write->conditions[count++] = (struct synod_condition){
			.kind = SYNOD_IF_MODIFIED, .number = node->current.modified};
	if (op == SYNOD_OP_SET && node->was_restricted)
		write->conditions[count++] = (struct synod_condition){
			.kind = SYNOD_IF_ACL_VERSION, .number = node->current.access_version};
	write->options = (struct synod_write_options){
		.conditions = write->conditions,
		.condition_count = count,
		.make_parents = op == SYNOD_OP_CREATE,
		.sequence_min = op == SYNOD_OP_CREATE ? step->sequence_min : 0};
	plan->operations[plan->write_count] = (struct synod_operation){.op = op,
	                                                               .path = node->path,
	                                                               .data = node->data,
	                                                               .size = node->size,
	                                                               .write = &write->options};
}

/* Deletions come first, to make room within quotas.  None is recursive, so an ephemeral child that
 * has just appeared fails the transaction. */
static void
build(struct rollback *plan, const char *path, uint64_t revision)
{
	plan->operations = check_calloc(plan->count + 1, sizeof *plan->operations);
	plan->writes = check_calloc(plan->count + 1, sizeof *plan->writes);
	plan->since = check_calloc(1, sizeof *plan->since);
	plan->since->from = revision;
	plan->operations[0] = (struct synod_operation){
		.op = SYNOD_OP_UNCHANGED, .path = path, .read = plan->since};
	for (size_t i = plan->count; i-- > 0;)
		if (plan->steps[i].action == ROLLBACK_DELETE)
			add_write(plan, SYNOD_OP_DELETE, &plan->steps[i]);
	for (size_t i = 0; i < plan->count; i++) {
		if (plan->steps[i].action == ROLLBACK_CREATE)
			add_write(plan, SYNOD_OP_CREATE, &plan->steps[i]);
		else if (plan->steps[i].action == ROLLBACK_UPDATE)
			add_write(plan, SYNOD_OP_SET, &plan->steps[i]);
	}
	plan->transaction = (struct synod_transaction){.then_operations = plan->operations,
	                                               .then_count = plan->write_count + 1};
}

int
rollback_plan(struct rollback *plan, const char *path, const struct synod_result *differences,
              unsigned flags)
{
	*plan = (struct rollback){};
	decide_all(plan, differences->past, flags);
	if (differences->past->is_partial) {
		plan->refused_path = path;
		plan->refusal = "a rule or an ACL hides a part of the subtree or of its history";
		return SYNOD_DENIED;
	}
	for (size_t i = 0; i < plan->count; i++) {
		if (plan->steps[i].action == ROLLBACK_REFUSE) {
			plan->refused_path = plan->steps[i].node->path;
			plan->refusal = plan->steps[i].reason;
			return plan->steps[i].error;
		}
	}
	build(plan, path, differences->revision);
	return SYNOD_OK;
}

void
rollback_fini(struct rollback *plan)
{
	free(plan->steps);
	free(plan->operations);
	free(plan->writes);
	free(plan->since);
}

bool
rollback_fits(const struct rollback *plan)
{
	const char *why = nullptr;

	return txn_check(&plan->transaction, &why) == SYNOD_OK;
}

/* The check takes the place of the last write that has been made. */
size_t
rollback_next_batch(struct rollback *plan, size_t done, uint64_t revision)
{
	struct synod_operation *first = &plan->operations[done];
	size_t count = 0, bytes = 0;

	*first = plan->operations[0];
	plan->since->from = revision;
	while (done + count < plan->write_count && count < BATCH_WRITES_MAX &&
	       bytes < BATCH_BYTES_MAX) {
		count++;
		bytes += strlen(first[count].path) + first[count].size;
	}
	plan->transaction.then_operations = first;
	plan->transaction.then_count = count + 1;
	return count;
}

bool
rollback_is_conflict(int error)
{
	return error == SYNOD_CONFLICT || error == SYNOD_NOT_FOUND || error == SYNOD_EXISTS ||
	       error == SYNOD_NOT_EMPTY;
}

/* ---- reporting ---- */

const char *
rollback_action_name(enum rollback_action action)
{
	static const char *const names[] = {"create", "update", "delete", "keep", "refuse"};

	return names[action];
}

void
json_rollback(struct json_writer *json, const struct rollback *plan, bool with_data)
{
	static const char *const totals[] = {"created", "updated", "deleted", "kept", "refused"};

	json_open(json, "changes", '[');
	for (size_t i = 0; i < plan->count; i++) {
		const struct rollback_step *step = &plan->steps[i];

		json_open(json, nullptr, '{');
		json_string(json, "action", rollback_action_name(step->action));
		json_string(json, "path", step->node->path);
		if (step->reason != nullptr)
			json_string(json, "reason", step->reason);
		if (with_data && step->action <= ROLLBACK_UPDATE)
			json_data(json, "data", step->node->data, step->node->size);
		json_close(json, '}');
	}
	json_close(json, ']');
	for (size_t i = 0; i < ROLLBACK_ACTIONS; i++)
		json_number(json, totals[i], plan->counts[i]);
}
