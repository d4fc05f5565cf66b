/* Decodes versions, old nodes and scopes.  docs/internals/protocol.md has their fields. */
#include "client/session/past_codec.h"

#include "shared/base/array.h"
#include "shared/protocol/fields.h"

constexpr size_t ITEM_SIZE_MIN = 8; /* bytes: a count that promises more items is wrong */

static_assert((int)SYNOD_OLD_ABSENT == OLD_ABSENT && (int)SYNOD_OLD_EXISTS == OLD_EXISTS &&
              (int)SYNOD_OLD_GONE == OLD_GONE && (int)SYNOD_OLD_UNVERSIONED == OLD_UNVERSIONED);

static bool
field_bool(struct fields *fields)
{
	return fields_next(fields) && cursor_bool(fields->cursor);
}

static const void *
field_data(struct arena *arena, struct fields *fields, size_t *size)
{
	struct slice data = field_binary(fields);

	*size = data.size;
	return arena_copy(arena, data);
}

static void
read_version(struct arena *arena, struct cursor *cursor, struct synod_stored_version *version)
{
	struct fields fields = fields_enter(cursor, 11);

	*version = (struct synod_stored_version){.path = arena_copy(arena, field_string(&fields))};
	version->revision = field_u64(&fields);
	version->kind = (enum synod_change_kind)field_number(&fields, UINT8_MAX);
	version->version = field_u64(&fields);
	version->previous = field_u64(&fields);
	version->time_ms = field_u64(&fields);
	version->user = arena_copy(arena, field_optional_string(&fields));
	version->client_name = arena_copy(arena, field_optional_string(&fields));
	version->address = arena_copy(arena, field_optional_string(&fields));
	version->is_gone = field_bool(&fields);
	version->data = field_data(arena, &fields, &version->size);
	fields_leave(&fields);
}

static void
read_old_node(struct arena *arena, struct cursor *cursor, struct synod_old_node *node)
{
	struct fields fields = fields_enter(cursor, 9);

	*node = (struct synod_old_node){.path = arena_copy(arena, field_string(&fields))};
	node->state = (enum synod_old_state)field_number(&fields, OLD_UNVERSIONED);
	node->data = field_data(arena, &fields, &node->size);
	node->created = field_u64(&fields);
	node->modified = field_u64(&fields);
	node->version = field_u64(&fields);
	node->modified_ms = field_u64(&fields);
	node->was_restricted = field_bool(&fields);
	node->has_current = fields_next(&fields) && !cursor_nil(cursor);
	if (node->has_current) {
		struct node_stat stat;

		stat_decode(cursor, &stat);
		node->current = result_stat(&stat);
	}
	fields_leave(&fields);
}

static void
read_scope(struct arena *arena, struct cursor *cursor, struct synod_version_scope *scope)
{
	struct fields fields = fields_enter(cursor, 6);

	scope->path = arena_copy(arena, field_string(&fields));
	scope->bytes_max = field_u64(&fields);
	scope->bytes = field_u64(&fields);
	scope->versions = field_u64(&fields);
	scope->oldest_revision = field_u64(&fields);
	scope->oldest_ms = field_u64(&fields);
	fields_leave(&fields);
}

static bool
make_room(struct outcome *outcome, uint8_t form, size_t count)
{
	struct synod_past *past = outcome->past;

	if (form == RESULT_VERSIONS)
		return ARRAY_TRY_RESERVE(past->versions, outcome->past_capacity,
		                         past->version_count + count);
	if (form == RESULT_OLD_NODES)
		return ARRAY_TRY_RESERVE(past->nodes, outcome->past_capacity,
		                         past->node_count + count);
	past->scopes = arena_alloc(&outcome->arena, (count + 1) * sizeof *past->scopes);
	return past->scopes != nullptr;
}

static void
read_items(struct outcome *outcome, uint8_t form, struct cursor *cursor)
{
	struct synod_past *past = outcome->past;
	uint32_t count = cursor_array(cursor);

	if (count > (size_t)(cursor->end - cursor->at) / ITEM_SIZE_MIN) {
		cursor_fail(cursor);
	} else if (!make_room(outcome, form, count)) {
		outcome->arena.has_failed = true;
		cursor_fail(cursor);
	}
	for (uint32_t i = 0; i < count && !cursor->failed; i++) {
		if (form == RESULT_VERSIONS)
			read_version(&outcome->arena, cursor,
			             &past->versions[past->version_count++]);
		else if (form == RESULT_OLD_NODES)
			read_old_node(&outcome->arena, cursor, &past->nodes[past->node_count++]);
		else
			read_scope(&outcome->arena, cursor, &past->scopes[past->scope_count++]);
	}
	cursor_leave(cursor);
}

bool
past_is_result(uint8_t form)
{
	return form == RESULT_VERSIONS || form == RESULT_OLD_NODES || form == RESULT_MOMENT ||
	       form == RESULT_SCOPES || form == RESULT_FORGOTTEN;
}

void
past_decode(struct outcome *outcome, uint8_t form, struct cursor *cursor)
{
	struct synod_result *result = &outcome->result;

	if (outcome->past == nullptr)
		outcome->past = arena_alloc(&outcome->arena, sizeof *outcome->past);
	if (outcome->past == nullptr)
		return;
	struct synod_past *past = outcome->past;
	struct fields fields = fields_enter(cursor, 1);

	result->past = past;
	if (form == RESULT_MOMENT)
		past->revision = field_u64(&fields);
	else if (form == RESULT_FORGOTTEN)
		result->deleted = field_u64(&fields);
	else if (fields_next(&fields))
		read_items(outcome, form, cursor);
	if (form != RESULT_MOMENT && form != RESULT_SCOPES)
		past->next = arena_copy(&outcome->arena, field_optional_string(&fields));
	if (form == RESULT_VERSIONS || form == RESULT_OLD_NODES) {
		result->oldest_revision = field_u64(&fields);
		past->is_partial |= field_bool(&fields);
	}
	result->more = past->next != nullptr;
	fields_leave(&fields);
}
