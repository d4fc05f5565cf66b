/* Encoding and decoding of everything in protocol.h but operations (protocol_operation.c). */
#include "shared/protocol/protocol.h"

#include "shared/base/error.h"
#include "shared/protocol/fields.h"

/* ---- HELLO ---- */

/* Absent, or exactly SIZE bytes. */
static struct slice
field_id(struct fields *fields, size_t size)
{
	struct slice id = field_binary(fields);

	if (id.bytes != NULL && id.size != size)
		cursor_fail(fields->cursor);
	return id;
}

static void
pledge_encode(struct buffer *out, const struct hello_pledge *pledge)
{
	if (!pledge->is_known) {
		pack_nil(out);
		return;
	}
	pack_array(out, 7);
	for (unsigned i = 0; i < 3; i++)
		pack_u64(out, pledge->promised[i]);
	for (unsigned i = 0; i < 3; i++)
		pack_u64(out, pledge->accepted[i]);
	pack_u64(out, pledge->length);
}

static void
pledge_decode(struct fields *outer, struct hello_pledge *pledge)
{
	struct fields fields;

	*pledge = (struct hello_pledge){0};
	if (!fields_next(outer) || cursor_nil(outer->cursor))
		return;
	fields = fields_enter(outer->cursor, 7);
	pledge->is_known = true;
	for (unsigned i = 0; i < 3; i++)
		pledge->promised[i] = field_u64(&fields);
	for (unsigned i = 0; i < 3; i++)
		pledge->accepted[i] = field_u64(&fields);
	pledge->length = field_u64(&fields);
	fields_leave(&fields);
}

void
hello_encode(struct buffer *out, const struct hello *hello)
{
	pack_array(out, 11);
	pack_u64(out, hello->version_min);
	pack_u64(out, hello->version_max);
	pack_u64(out, hello->role);
	pack_binary(out, hello->cluster_id);
	pack_u64(out, hello->member_id);
	pack_binary(out, hello->disk_id);
	pack_u64(out, hello->epoch);
	pack_string(out, hello->name);
	pack_string(out, hello->software);
	pack_u64(out, hello->level);
	pledge_encode(out, &hello->pledge);
}

int
hello_decode(struct slice body, struct hello *hello)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 3);
	hello->version_min = (uint32_t)field_number(&fields, UINT32_MAX);
	hello->version_max = (uint32_t)field_number(&fields, UINT32_MAX);
	hello->role = (uint8_t)field_number(&fields, HELLO_COPIER);
	hello->cluster_id = field_id(&fields, CLUSTER_ID_SIZE);
	hello->member_id = field_u64(&fields);
	hello->disk_id = field_id(&fields, DISK_ID_SIZE);
	hello->epoch = field_u64(&fields);
	hello->name = field_string(&fields);
	hello->software = field_string(&fields);
	hello->level = (uint32_t)field_number(&fields, UINT32_MAX);
	pledge_decode(&fields, &hello->pledge);
	fields_leave(&fields);
	if (hello->role == 0 || hello->version_min > hello->version_max)
		cursor_fail(&cursor);
	return cursor_finish(&cursor);
}

/* ---- REQUEST and RESPONSE ---- */

void
request_encode(struct buffer *out, const struct request *request)
{
	enum op_class class = op_class(request->op);
	uint64_t a = 0;
	uint64_t b = 0;
	bool is_ordered = class == OP_CLASS_READ && request->consistency == CONSISTENCY_ORDERED;

	if (class == OP_CLASS_WRITE) {
		a = request->seq;
		b = request->acknowledged;
	} else if (class == OP_CLASS_READ) {
		a = request->consistency;
		b = request->at_least;
	} else if (class == OP_CLASS_WATCH) {
		a = request->consistency == CONSISTENCY_LOCAL ? CONSISTENCY_LOCAL : 0;
		b = request->at_least;
	}
	bool has_caller = class == OP_CLASS_WRITE && request->caller.size > 0;

	pack_array(out, is_ordered || has_caller ? 7 : request->trace.size > 0 ? 6 : 5);
	pack_u64(out, request->xid);
	pack_u64(out, request->op);
	pack_u64(out, a);
	pack_u64(out, b);
	pack_raw(out, request->body);
	if (request->trace.size > 0)
		pack_string(out, request->trace);
	else if (is_ordered || has_caller)
		pack_nil(out);
	if (has_caller)
		pack_string(out, request->caller);
	if (is_ordered)
		pack_u64(out, request->after_seq);
}

/* What A and B mean for this class of operation. */
static int
request_set(struct request *request, uint64_t op, uint64_t a, uint64_t b)
{
	enum op_class class = op <= UINT8_MAX ? op_class((unsigned)op) : OP_CLASS_NONE;

	if (class == OP_CLASS_NONE)
		return SYNOD_UNSUPPORTED;
	request->op = (uint8_t)op;
	if (class == OP_CLASS_WRITE) {
		request->seq = a;
		request->acknowledged = b;
	} else if (class == OP_CLASS_READ) {
		if (a > CONSISTENCY_ORDERED)
			return SYNOD_UNSUPPORTED;
		request->consistency = (uint8_t)a;
		request->at_least = b;
	} else if (class == OP_CLASS_WATCH) {
		request->consistency = a == CONSISTENCY_LOCAL ? CONSISTENCY_LOCAL : 0;
		request->at_least = b;
	}
	return SYNOD_OK;
}

/* Earlier releases skip this field whatever it holds. */
static struct slice
field_caller(struct fields *fields)
{
	struct cursor element;

	if (!fields_next(fields))
		return (struct slice){};
	cursor_init(&element, cursor_raw(fields->cursor));
	return cursor_string(&element);
}

int
request_decode(struct slice body, struct request *request)
{
	struct cursor cursor;
	struct fields fields;
	uint64_t op;
	uint64_t a;
	uint64_t b;

	*request = (struct request){0};
	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 5);
	request->xid = field_u64(&fields);
	op = field_u64(&fields);
	a = field_u64(&fields);
	b = field_u64(&fields);
	fields_next(&fields);
	request->body = cursor_raw(&cursor);
	request->trace = field_optional_string(&fields);
	if (a == CONSISTENCY_ORDERED && op <= UINT8_MAX && op_class((unsigned)op) == OP_CLASS_READ)
		request->after_seq = field_u64(&fields);
	else if (op <= UINT8_MAX && op_class((unsigned)op) == OP_CLASS_WRITE)
		request->caller = field_caller(&fields);
	fields_leave(&fields);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	return request_set(request, op, a, b);
}

void
response_encode_head(struct buffer *out, uint64_t xid, int error, uint64_t revision,
                     uint64_t stale_ms)
{
	pack_array(out, 5);
	pack_u64(out, xid);
	pack_u64(out, (uint64_t)error);
	pack_u64(out, revision);
	pack_u64(out, stale_ms);
}

int
response_decode(struct slice body, struct response *response)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 5);
	response->xid = field_u64(&fields);
	response->error = (int)field_number(&fields, INT32_MAX);
	response->revision = field_u64(&fields);
	response->stale_ms = field_u64(&fields);
	fields_next(&fields);
	response->result = cursor_raw(&cursor);
	fields_leave(&fields);
	return cursor_finish(&cursor);
}

/* ---- what results are made of ---- */

void
stat_encode(struct buffer *out, const struct node_stat *stat)
{
	uint32_t count = stat->imported.czxid != 0 ? 20 : stat->acl_summary != 0 ? 17 : 16;

	pack_array(out, count);
	pack_u64(out, stat->created);
	pack_u64(out, stat->modified);
	pack_u64(out, stat->children_modified);
	pack_u64(out, stat->version);
	pack_u64(out, stat->children_version);
	pack_u64(out, stat->access_version);
	pack_u64(out, stat->created_ms);
	pack_u64(out, stat->modified_ms);
	pack_u64(out, stat->owner);
	if (stat->has_data)
		pack_u64(out, stat->data_size);
	else
		pack_nil(out);
	pack_u64(out, stat->children);
	pack_u64(out, stat->sequence);
	pack_u64(out, stat->kind);
	pack_u64(out, stat->ttl_ms);
	pack_u64(out, stat->token);
	pack_u64(out, stat->mode);
	if (count > 16)
		pack_u64(out, stat->acl_summary);
	if (count > 17) {
		pack_u64(out, stat->imported.czxid);
		pack_u64(out, stat->imported.mzxid);
		pack_u64(out, stat->imported.pzxid);
	}
}

void
stat_decode(struct cursor *cursor, struct node_stat *stat)
{
	struct fields fields = fields_enter(cursor, 13);

	stat->created = field_u64(&fields);
	stat->modified = field_u64(&fields);
	stat->children_modified = field_u64(&fields);
	stat->version = field_u64(&fields);
	stat->children_version = field_u64(&fields);
	stat->access_version = field_u64(&fields);
	stat->created_ms = field_u64(&fields);
	stat->modified_ms = field_u64(&fields);
	stat->owner = field_u64(&fields);
	fields_next(&fields);
	stat->has_data = !cursor_nil(cursor);
	stat->data_size = stat->has_data ? cursor_u64(cursor) : 0;
	stat->children = field_u64(&fields);
	stat->sequence = field_u64(&fields);
	stat->kind = (uint8_t)field_number(&fields, UINT8_MAX);
	stat->ttl_ms = field_u64(&fields);
	stat->token = field_u64(&fields);
	stat->mode = field_u64(&fields);
	stat->acl_summary = (uint8_t)field_number(&fields, UINT8_MAX);
	stat->imported.czxid = field_u64(&fields);
	stat->imported.mzxid = field_u64(&fields);
	stat->imported.pzxid = field_u64(&fields);
	stat->expires_ms = 0;
	stat->acl = 0;
	fields_leave(&fields);
}

void
change_encode(struct buffer *out, const struct change *change)
{
	uint32_t count = change->acl_summary != 0 ? 10 : change->previous_owner != 0 ? 9 : 8;

	pack_array(out, count);
	pack_u64(out, change->revision);
	pack_u64(out, change->ordinal);
	pack_string(out, change->path);
	pack_u64(out, change->kind);
	pack_u64(out, change->version);
	pack_u64(out, change->owner);
	pack_u64(out, change->cause);
	pack_binary(out, change->data);
	if (count > 8)
		pack_u64(out, change->previous_owner);
	if (count > 9)
		pack_u64(out, change->acl_summary);
}

void
change_decode(struct cursor *cursor, struct change *change)
{
	struct fields fields = fields_enter(cursor, 7);

	change->revision = field_u64(&fields);
	change->ordinal = field_u64(&fields);
	change->path = field_string(&fields);
	change->kind = (uint8_t)field_number(&fields, UINT8_MAX);
	change->version = field_u64(&fields);
	change->owner = field_u64(&fields);
	change->cause = (uint8_t)field_number(&fields, UINT8_MAX);
	change->data = field_binary(&fields);
	change->previous_owner = field_u64(&fields);
	change->acl_summary = (uint8_t)field_number(&fields, UINT8_MAX);
	fields_leave(&fields);
}

static void
stalls_encode(struct buffer *out, const struct stall_list *stalls)
{
	pack_array(out, stalls->count);
	for (uint32_t i = 0; i < stalls->count; i++) {
		pack_array(out, 3);
		pack_string(out, stalls->rows[i].cause);
		pack_u64(out, stalls->rows[i].duration_us);
		pack_u64(out, stalls->rows[i].ago_ms);
	}
}

/* More than there is room for are left out. */
static void
stalls_decode(struct fields *status, struct stall_list *stalls)
{
	struct fields rows;

	stalls->count = 0;
	if (!fields_next(status))
		return;
	rows = fields_enter(status->cursor, 0);
	while (stalls->count < STATUS_STALLS_MAX && fields_next(&rows)) {
		struct stall_row *row = &stalls->rows[stalls->count++];
		struct fields fields = fields_enter(status->cursor, 3);

		row->cause = field_string(&fields);
		row->duration_us = field_u64(&fields);
		row->ago_ms = field_u64(&fields);
		fields_leave(&fields);
	}
	fields_leave(&rows);
}

static void
figures_encode(struct buffer *out, const struct figure_list *figures)
{
	pack_array(out, figures->count);
	for (uint32_t i = 0; i < figures->count; i++) {
		pack_array(out, 2);
		pack_string(out, figures->rows[i].name);
		pack_u64(out, figures->rows[i].number);
	}
}

static void
figures_decode(struct fields *status, struct figure_list *figures)
{
	struct fields rows;

	figures->count = 0;
	if (!fields_next(status))
		return;
	rows = fields_enter(status->cursor, 0);
	while (figures->count < STATUS_FIGURES_MAX && fields_next(&rows)) {
		struct figure_row *row = &figures->rows[figures->count++];
		struct fields fields = fields_enter(status->cursor, 2);

		row->name = field_string(&fields);
		row->number = field_u64(&fields);
		fields_leave(&fields);
	}
	fields_leave(&rows);
}

#define STATUS_TEXT(field, text)           +1
#define STATUS_NUMBER(field, text)         +1
#define STATUS_ROLE(field)                 +1
#define STATUS_STALLS(field)               +1
#define STATUS_FIGURES(field, label, text) +1
enum {
	STATUS_FIELDS = 0
#include "shared/protocol/status.def"
};

void
member_status_encode(struct buffer *out, const struct member_status *status)
{
	pack_array(out, STATUS_FIELDS);
#define STATUS_TEXT(field, text)           pack_string(out, status->field);
#define STATUS_NUMBER(field, text)         pack_u64(out, status->field);
#define STATUS_ROLE(field)                 pack_u64(out, status->field);
#define STATUS_STALLS(field)               stalls_encode(out, &status->field);
#define STATUS_FIGURES(field, label, text) figures_encode(out, &status->field);
#include "shared/protocol/status.def"
}

int
member_status_decode(struct slice body, struct member_status *status)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 3);
#define STATUS_TEXT(field, text)           status->field = field_string(&fields);
#define STATUS_NUMBER(field, text)         status->field = field_u64(&fields);
#define STATUS_ROLE(field)                 status->field = (uint8_t)field_number(&fields, UINT8_MAX);
#define STATUS_STALLS(field)               stalls_decode(&fields, &status->field);
#define STATUS_FIGURES(field, label, text) figures_decode(&fields, &status->field);
#include "shared/protocol/status.def"
	fields_leave(&fields);
	return cursor_finish(&cursor);
}
