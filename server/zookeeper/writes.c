/* create, delete, setData, setACL and check: ZooKeeper's checks, and the native operation. */
#include "server/zookeeper/writes.h"

#include <string.h>

#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/drained_record.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"
#include "shared/tls/tls_subject.h"

bool
zk_is_create(int32_t opcode)
{
	return opcode == ZK_OP_CREATE || opcode == ZK_OP_CREATE2 ||
	       opcode == ZK_OP_CREATE_CONTAINER || opcode == ZK_OP_CREATE_TTL;
}

static bool
is_sequential(int32_t mode)
{
	return mode == ZK_PERSISTENT_SEQUENTIAL || mode == ZK_EPHEMERAL_SEQUENTIAL ||
	       mode == ZK_TTL_SEQUENTIAL;
}

/* ---- reading ---- */

static struct slice
read_acl_vector(struct jute_reader *reader)
{
	const uint8_t *start = reader->at;
	struct zk_acl entry;

	for (uint32_t left = jute_read_count(reader); left > 0 && !reader->failed; left--)
		jute_read_acl(reader, &entry);
	return (struct slice){start, (size_t)(reader->at - start)};
}

void
zk_write_read(struct jute_reader *reader, int32_t opcode, struct zk_write *write)
{
	*write = (struct zk_write){.opcode = opcode, .version = ZK_ANY_VERSION, .ttl_ms = -1};
	write->path = zk_read_path(reader);
	if (zk_is_create(opcode) || opcode == ZK_OP_SET_DATA)
		write->data = jute_read_bytes(reader);
	else if (opcode != ZK_OP_DELETE && opcode != ZK_OP_CHECK && opcode != ZK_OP_SET_ACL)
		reader->failed = true;
	if (zk_is_create(opcode) || opcode == ZK_OP_SET_ACL)
		write->acl = read_acl_vector(reader);
	if (zk_is_create(opcode))
		write->mode = jute_read_int(reader);
	else
		write->version = jute_read_int(reader);
	if (opcode == ZK_OP_CREATE_TTL)
		write->ttl_ms = jute_read_long(reader);
}

/* Some clients send an empty string as null. */
static struct acl_entry
read_acl_entry(struct jute_reader *reader)
{
	struct zk_acl entry;

	jute_read_acl(reader, &entry);
	return (struct acl_entry){
		.permissions = (uint32_t)entry.permissions,
		.scheme = entry.scheme.bytes != NULL ? entry.scheme : slice_of(""),
		.id = entry.id.bytes != NULL ? entry.id : slice_of(""),
	};
}

/* ---- checking ---- */

static bool
is_open_acl(struct slice vector)
{
	static const uint8_t open[] = "\0\0\0\1\0\0\0\37\0\0\0\5world\0\0\0\6anyone";

	return slice_equal(vector, (struct slice){open, sizeof open - 1});
}

/* Return true if the client has an identity that the scheme `auth` can stand for. */
static bool
is_authenticated(const struct zk_stream *stream)
{
	struct buffer subject = BUFFER_EMPTY;
	bool has_identity = stream->session.has_digest || stream->session.sasl_id.size > 0 ||
	                    tls_client_subject(stream->inner, &subject);

	buffer_fini(&subject);
	return has_identity;
}

static bool
is_valid_acl(const struct zk_stream *stream, struct slice vector)
{
	struct jute_reader reader = jute_reader_of(vector);
	uint32_t count = jute_read_count(&reader);
	bool has_auth = false;

	if (is_open_acl(vector))
		return true;
	for (uint32_t i = 0; i < count; i++) {
		struct acl_entry entry = read_acl_entry(&reader);

		if (!utf8_is_valid(entry.scheme) || !utf8_is_valid(entry.id) ||
		    acl_entry_problem(&entry) != NULL)
			return false;
		has_auth |= slice_equal(entry.scheme, slice_of(ACL_AUTH));
	}
	return count > 0 && (!has_auth || is_authenticated(stream));
}

static bool
has_valid_mode(const struct zk_write *write)
{
	bool has_ttl = write->mode == ZK_TTL || write->mode == ZK_TTL_SEQUENTIAL;

	if (write->mode < ZK_PERSISTENT || write->mode > ZK_TTL_SEQUENTIAL ||
	    has_ttl != (write->opcode == ZK_OP_CREATE_TTL))
		return false;
	return !has_ttl || (write->ttl_ms > 0 && (uint64_t)write->ttl_ms <= NODE_TTL_MAX_MS);
}

/* The only check of a path that ZooKeeper makes before it looks for the parent. */
static bool
has_parent(struct slice path)
{
	return path.size > 0 && memchr(path.bytes, '/', path.size) != NULL &&
	       memchr(path.bytes, '\0', path.size) == NULL;
}

/* Return PATH up to and including its last slash. */
static struct slice
directory_of(struct slice path)
{
	while (path.bytes[path.size - 1] != '/')
		path.size--;
	return path;
}

static struct slice
parent_of(struct slice path)
{
	struct slice parent = directory_of(path);

	parent.size -= parent.size > 1;
	return parent;
}

/* The member accepts a prefix only if the longest counter fits. */
static bool
is_valid_prefix(struct slice prefix)
{
	uint8_t path[PATH_SIZE_MAX + SEQUENCE_DIGITS_MAX];

	if (prefix.size > PATH_SIZE_MAX)
		return false;
	memcpy(path, prefix.bytes, prefix.size);
	memset(path + prefix.size, '0', SEQUENCE_DIGITS_MAX);
	return zk_path_is_valid((struct slice){path, prefix.size + SEQUENCE_DIGITS_MAX});
}

static int
check_name(struct zk_write *write)
{
	struct slice path = write->path;

	if (is_sequential(write->mode) && is_valid_prefix(path))
		return ZK_OK;
	if (!is_sequential(write->mode) && zk_path_is_valid(path)) {
		if (path_is_root(path) || zk_virtual_index(path) >= 0)
			return ZK_NODE_EXISTS;
		return path_is_reserved(path) ? ZK_NO_AUTH : ZK_OK;
	}
	write->has_probe = is_valid_prefix(directory_of(path));
	return ZK_BAD_ARGUMENTS;
}

static int
check_create(const struct zk_stream *stream, struct zk_write *write)
{
	if (!has_valid_mode(write) || !has_parent(write->path))
		return ZK_BAD_ARGUMENTS;
	if (!is_valid_acl(stream, write->acl))
		return ZK_INVALID_ACL;
	switch (zk_place_of(parent_of(write->path))) {
	case ZK_PLACE_STORED: return check_name(write);
	case ZK_PLACE_VIRTUAL:
		return zk_virtual_index(write->path) >= 0 && !is_sequential(write->mode)
		               ? ZK_NODE_EXISTS
		               : ZK_NO_AUTH;
	default: return ZK_NO_NODE;
	}
}

static int
check_delete(const struct zk_write *write)
{
	enum zk_place place = zk_place_of(write->path);

	if (!has_parent(write->path) || path_is_root(write->path) || place == ZK_PLACE_VIRTUAL)
		return ZK_BAD_ARGUMENTS;
	return place == ZK_PLACE_NONE ? ZK_NO_NODE : ZK_OK;
}

/* setData, setACL and check. */
static int
check_existing(const struct zk_stream *stream, const struct zk_write *write)
{
	if (!zk_path_is_valid(write->path))
		return ZK_BAD_ARGUMENTS;
	if (write->opcode == ZK_OP_SET_ACL && !is_valid_acl(stream, write->acl))
		return ZK_INVALID_ACL;
	switch (zk_place_of(write->path)) {
	case ZK_PLACE_STORED: return ZK_OK;
	case ZK_PLACE_VIRTUAL:
		if (write->opcode != ZK_OP_CHECK)
			return ZK_NO_AUTH;
		return write->version == ZK_ANY_VERSION ||
		                       write->version == zk_virtual_stat(write->path).version
		               ? ZK_OK
		               : ZK_BAD_VERSION;
	default: return ZK_NO_NODE;
	}
}

void
zk_write_check(const struct zk_stream *stream, struct zk_write *write)
{
	if (zk_is_create(write->opcode))
		write->refusal = check_create(stream, write);
	else if (write->opcode == ZK_OP_DELETE)
		write->refusal = check_delete(write);
	else
		write->refusal = check_existing(stream, write);
}

/* ---- the native operation ---- */

struct translation {
	struct operation operation;
	struct condition condition;
	struct buffer acl; /* stays empty for the open ACL, so that most creates allocate nothing */
};

static struct slice
pack_acl(struct buffer *out, struct slice vector)
{
	struct jute_reader reader = jute_reader_of(vector);
	uint32_t count = jute_read_count(&reader);

	pack_array(out, count);
	for (uint32_t i = 0; i < count; i++) {
		struct acl_entry entry = read_acl_entry(&reader);

		/* ZooKeeper's `auth` always includes the certificate. */
		if (slice_equal(entry.scheme, slice_of(ACL_AUTH)))
			entry.id = slice_of(ACL_X509);
		acl_entry_encode(out, &entry);
	}
	CHECK(!out->failed);
	return buffer_slice(out);
}

static void
translate_create(const struct zk_write *write, struct translation *native)
{
	struct operation *operation = &native->operation;

	operation->op = OP_CREATE;
	if (!is_open_acl(write->acl)) {
		operation->flags |= OP_WITH_ACL;
		operation->acl = pack_acl(&native->acl, write->acl);
	}
	if (write->has_probe) {
		operation->flags |= OP_SEQUENTIAL;
		operation->path = directory_of(write->path);
		operation->data = (struct slice){NULL, 0};
		return;
	}
	if (is_sequential(write->mode))
		operation->flags |= OP_SEQUENTIAL;
	if (write->opcode != ZK_OP_CREATE)
		operation->flags |= OP_WITH_STAT;
	if (write->opcode == ZK_OP_CREATE_CONTAINER) {
		operation->kind = NODE_CONTAINER;
	} else if (write->opcode == ZK_OP_CREATE_TTL) {
		operation->kind = NODE_TTL;
		operation->ttl_ms = (uint64_t)write->ttl_ms;
	} else if (write->mode == ZK_EPHEMERAL || write->mode == ZK_EPHEMERAL_SEQUENTIAL) {
		operation->kind = NODE_EPHEMERAL;
		operation->flags |= OP_NO_BRAKE;
	}
}

/* STAT fails for a missing node, and with a condition it needs the permission to read. */
static void
translate_check(const struct zk_write *write, struct translation *native)
{
	if (zk_virtual_index(write->path) >= 0) {
		native->operation = (struct operation){.op = OP_CHECK, .path = slice_of("/")};
		return;
	}
	native->operation.op = OP_STAT;
	native->operation.condition_count = 1;
	if (write->version == ZK_ANY_VERSION) {
		native->condition.kind = CONDITION_EXISTS;
		native->condition.number = 1;
	}
}

/* The caller frees native->acl. */
static void
translate(const struct zk_write *write, struct translation *native)
{
	struct operation *operation = &native->operation;

	*native = (struct translation){
		.operation = {.path = write->path,
	                      .data = write->data,
	                      .condition_count = write->version != ZK_ANY_VERSION},
		.condition = {.kind = CONDITION_VERSION_32,
	                      .relation = RELATION_EQUAL,
	                      .number = (uint32_t)write->version},
	};
	if (write->version >= ZK_VERSION_OMITTED && write->opcode != ZK_OP_SET_ACL &&
	    check_is_record_path(write->path))
		native->condition.number -= ZK_VERSION_OMITTED;
	switch (write->opcode) {
	case ZK_OP_DELETE: operation->op = OP_DELETE; break;
	case ZK_OP_SET_DATA:
		operation->op = OP_SET;
		operation->flags = OP_WITH_STAT;
		break;
	case ZK_OP_SET_ACL:
		operation->op = OP_SET_ACL;
		operation->acl = pack_acl(&native->acl, write->acl);
		native->condition.kind = CONDITION_ACL_VERSION;
		break;
	case ZK_OP_CHECK: translate_check(write, native); break;
	default: translate_create(write, native); break;
	}
}

void
zk_write_encode_step(struct buffer *body, const struct zk_write *write)
{
	struct translation native;

	translate(write, &native);
	zk_native_step(body, &native.operation, &native.condition);
	buffer_fini(&native.acl);
}

void
zk_write_encode_failure(struct buffer *body)
{
	struct condition root_is_missing = {.kind = CONDITION_EXISTS, .relation = RELATION_EQUAL};

	zk_native_step(
		body,
		&(struct operation){.op = OP_CHECK, .path = slice_of("/"), .condition_count = 1},
		&root_is_missing);
}

/* ---- results ---- */

int
zk_write_failure(const struct zk_call *call, const struct response *response, uint32_t *index)
{
	struct cursor result = zk_native_result(response);
	int error = zk_native_error(response->error);
	bool is_probe;

	cursor_bool(&result);
	*index = (uint32_t)cursor_u64(&result);
	if (result.failed)
		*index = UINT32_MAX;
	if (call->refusal == ZK_OK || result.failed || *index < call->refused_index)
		return error;
	is_probe = call->has_probe && *index == call->refused_index;
	*index = call->refused_index;
	if (is_probe && (error == ZK_INVALID_ACL || error == ZK_NO_NODE || error == ZK_NO_AUTH))
		return error;
	return call->refusal;
}

void
zk_write_result(const struct zk_stream *stream, struct buffer *out, int32_t opcode,
                struct slice path, struct cursor *result)
{
	struct fields fields = fields_enter(result, 0);

	if (zk_is_create(opcode) || opcode == ZK_OP_SET_DATA) {
		struct slice chosen;

		field_u64(&fields);
		chosen = field_optional_string(&fields);
		if (zk_is_create(opcode))
			jute_write_bytes(out, chosen.bytes != NULL ? chosen : path);
	}
	if (opcode != ZK_OP_CREATE && opcode != ZK_OP_DELETE && opcode != ZK_OP_CHECK) {
		struct zk_stat stat;

		fields_next(&fields);
		stat = zk_stat_read(stream, result, !zk_is_create(opcode) && path_is_root(path));
		jute_write_stat(out, &stat);
	}
	fields_leave(&fields);
}

/* ---- a write on its own ---- */

static void
on_written(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result;

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	cursor_init(&result, response->result);
	zk_write_result(stream, zk_response_begin(stream, call), call->opcode,
	                buffer_slice(&call->saved), &result);
	zk_response_end(stream, call);
}

static void
on_probed(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	uint32_t index;

	zk_respond(stream, call, zk_write_failure(call, response, &index));
}

static void
send_probe(struct zk_stream *stream, struct zk_call *call, const struct zk_write *write)
{
	struct buffer *body = zk_native_body(stream);

	call->refusal = write->refusal;
	call->has_probe = true;
	zk_native_transaction(body, 2);
	zk_write_encode_step(body, write);
	zk_write_encode_failure(body);
	zk_native_ordered(stream, call, OP_TXN, on_probed);
}

static void
send_write(struct zk_stream *stream, struct zk_call *call, const struct zk_write *write)
{
	struct translation native;

	if (path_is_root(write->path))
		zk_root_take_census(stream);
	buffer_append(&call->saved, write->path.bytes, write->path.size);
	translate(write, &native);
	operation_encode(zk_native_body(stream), &native.operation, &native.condition);
	zk_native_ordered(stream, call, native.operation.op, on_written);
	buffer_fini(&native.acl);
}

void
zk_write_node(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct zk_write write;

	zk_write_read(reader, call->opcode, &write);
	if (zk_request_is_malformed(stream, call, reader))
		return;
	zk_write_check(stream, &write);
	if (write.refusal == ZK_OK && check_is_record_path(write.path) &&
	    drained_record_is_of_spring(write.data))
		stream->is_spring = true;
	if (write.refusal == ZK_OK)
		send_write(stream, call, &write);
	else if (write.has_probe)
		send_probe(stream, call, &write);
	else
		zk_respond(stream, call, write.refusal);
}
