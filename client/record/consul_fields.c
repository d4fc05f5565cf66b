/* Decodes and encodes the "consul" object of a record, by the table in consul_fields.def. */
#include "client/record/consul_fields.h"

#include <math.h>
#include <stdint.h>
#include <string.h>

#include "client/record/json_access.h"

_Static_assert(CONSUL_FIELD_COUNT <= 64, "the decoder has one bit for each field");

static const struct row {
	const char *name;
	enum {
		TEXT,
		FLAG,
		NUMBER,
		JSON
	} type;
	enum {
		REPLACED,
		KEPT
	} on_node_update;
	size_t offset;
} rows[] = {
#define FIELD(name, type, on_node_update)                                                          \
	{#name, type, on_node_update, offsetof(struct consul_fields, name)},
#include "client/record/consul_fields.def"
#undef FIELD
};

/* The member of FIELDS that ROW describes. */
#define MEMBER(type, fields, row) (*(type *)((char *)(fields) + (row)->offset))

/* Return the index of the row NAME, or CONSUL_FIELD_COUNT.  Most members are in the order of the
 * table, so the search begins at the row FIRST. */
static size_t
find_row(const char *name, size_t first)
{
	for (size_t i = first; i < first + CONSUL_FIELD_COUNT; i++) {
		size_t index = i < CONSUL_FIELD_COUNT ? i : i - CONSUL_FIELD_COUNT;

		if (rows[index].name[0] == name[0] && strcmp(rows[index].name, name) == 0)
			return index;
	}
	return CONSUL_FIELD_COUNT;
}

/* ---- decoding ---- */

static void
decode_field(struct consul_fields *fields, const struct row *row, const cJSON *item)
{
	switch (row->type) {
	case TEXT: MEMBER(const char *, fields, row) = cJSON_GetStringValue(item); break;
	case FLAG: MEMBER(bool, fields, row) = cJSON_IsTrue(item); break;
	case JSON: MEMBER(const cJSON *, fields, row) = item; break;
	case NUMBER:
		MEMBER(struct stored_number, fields, row) =
			(struct stored_number){true, cJSON_GetNumberValue(item)};
	}
}

void
consul_fields_decode(struct consul_fields *fields, cJSON *object)
{
	uint64_t seen = 0;
	size_t next = 0;

	*fields = (struct consul_fields){.object = cJSON_IsObject(object) ? object : NULL};
	for (const cJSON *item = fields->object != NULL ? object->child : NULL; item != NULL;
	     item = item->next) {
		size_t index = find_row(item->string, next);

		if (index == CONSUL_FIELD_COUNT || (seen & UINT64_C(1) << index) != 0)
			continue;
		seen |= UINT64_C(1) << index;
		next = index + 1;
		decode_field(fields, &rows[index], item);
	}
}

struct consul_check_fields
consul_fields_of_check(const struct consul_fields *fields, const char *id)
{
	const cJSON *agent_check = json_get(fields->agent_checks, id);

	return (struct consul_check_fields){
		.definition = json_get(fields->definitions, id),
		.host = json_get_string(fields->check_hosts, id),
		.former_node = json_get_string(fields->former_nodes, id),
		.is_run_by_agent = cJSON_IsObject(agent_check),
		.kind = json_get_string(agent_check, "kind"),
		.sequence = json_get_number(agent_check, "sequence"),
	};
}

/* ---- encoding ---- */

/* Texts and JSON values are the same only if they are the same pointer. */
static bool
is_same(const struct row *row, const struct consul_fields *a, const struct consul_fields *b)
{
	const struct stored_number *x, *y;

	switch (row->type) {
	case TEXT: return MEMBER(const char *, a, row) == MEMBER(const char *, b, row);
	case FLAG: return MEMBER(bool, a, row) == MEMBER(bool, b, row);
	case JSON: return MEMBER(const cJSON *, a, row) == MEMBER(const cJSON *, b, row);
	case NUMBER: break;
	}
	x = &MEMBER(struct stored_number, a, row);
	y = &MEMBER(struct stored_number, b, row);
	return x->is_set == y->is_set &&
	       (!x->is_set || x->value == y->value || (isnan(x->value) && isnan(y->value)));
}

/* The field is set, so NULL means that memory ran out. */
static cJSON *
encode_field(const struct consul_fields *fields, const struct row *row)
{
	switch (row->type) {
	case TEXT: return cJSON_CreateString(MEMBER(const char *, fields, row));
	case FLAG: return cJSON_CreateTrue();
	case JSON: return cJSON_Duplicate(MEMBER(const cJSON *, fields, row), true);
	case NUMBER: break;
	}
	return cJSON_CreateNumber(MEMBER(struct stored_number, fields, row).value);
}

static bool
add(cJSON *object, const char *name, cJSON *value)
{
	return value != NULL && json_set(object, name, value);
}

static const struct consul_fields no_fields;

bool
consul_fields_write(cJSON *object, const struct consul_fields *old, const struct consul_fields *new)
{
	for (const struct row *row = rows; row < rows + CONSUL_FIELD_COUNT; row++) {
		if (is_same(row, old, new))
			continue;
		if (is_same(row, &no_fields, new))
			json_set(object, row->name, NULL);
		else if (!add(object, row->name, encode_field(new, row)))
			return false;
	}
	return true;
}

cJSON *
consul_fields_encode(const struct consul_fields *fields)
{
	cJSON *object = cJSON_CreateObject();

	if (object != NULL && consul_fields_write(object, &no_fields, fields))
		return object;
	cJSON_Delete(object);
	return NULL;
}

bool
consul_fields_copy(cJSON *object, const struct consul_fields *old, enum consul_field field)
{
	const char *name = rows[field].name;
	const cJSON *item = json_get(old->object, name);

	return item != NULL ? add(object, name, cJSON_Duplicate(item, true))
	                    : json_set(object, name, NULL);
}

bool
consul_fields_inherit(cJSON *object, const struct consul_fields *old, bool keeps_host)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, old->object)
	{
		size_t index = find_row(item->string, 0);
		bool is_kept = index < CONSUL_FIELD_COUNT && rows[index].on_node_update == KEPT;

		if ((is_kept || (index == CONSUL_FIELD_host && keeps_host)) &&
		    !add(object, item->string, cJSON_Duplicate(item, true)))
			return false;
	}
	return true;
}

const char *
consul_field_name(enum consul_field field)
{
	return rows[field].name;
}
