/* Jute: a reader that checks every bound, and a writer. */
#include "shared/zookeeper/jute.h"

#include <endian.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define JUTE_NULL        (-1)
#define ELEMENT_SIZE_MIN 4

struct jute_reader
jute_reader_of(struct slice bytes)
{
	static const uint8_t nothing[1];

	if (bytes.size == 0)
		return (struct jute_reader){nothing, nothing, false};
	return (struct jute_reader){bytes.bytes, bytes.bytes + bytes.size, false};
}

struct slice
jute_rest(const struct jute_reader *reader)
{
	return (struct slice){reader->at, (size_t)(reader->end - reader->at)};
}

/* Returns NULL, and fails, if fewer than SIZE bytes remain. */
static const uint8_t *
take(struct jute_reader *reader, size_t size)
{
	const uint8_t *bytes = reader->at;

	if (reader->failed || size > (size_t)(reader->end - reader->at)) {
		reader->failed = true;
		return NULL;
	}
	reader->at += size;
	return bytes;
}

bool
jute_read_bool(struct jute_reader *reader)
{
	const uint8_t *bytes = take(reader, 1);

	return bytes != NULL && *bytes != 0;
}

int32_t
jute_read_int(struct jute_reader *reader)
{
	uint32_t value = 0;
	const uint8_t *bytes = take(reader, sizeof value);

	if (bytes != NULL)
		memcpy(&value, bytes, sizeof value);
	return (int32_t)be32toh(value);
}

int64_t
jute_read_long(struct jute_reader *reader)
{
	uint64_t value = 0;
	const uint8_t *bytes = take(reader, sizeof value);

	if (bytes != NULL)
		memcpy(&value, bytes, sizeof value);
	return (int64_t)be64toh(value);
}

struct slice
jute_read_bytes(struct jute_reader *reader)
{
	int32_t size = jute_read_int(reader);
	const uint8_t *bytes;

	if (size == JUTE_NULL)
		return (struct slice){NULL, 0};
	bytes = take(reader, size < 0 ? SIZE_MAX : (size_t)size);
	return (struct slice){bytes, bytes != NULL ? (size_t)size : 0};
}

uint32_t
jute_read_count(struct jute_reader *reader)
{
	int32_t count = jute_read_int(reader);

	if (count == JUTE_NULL)
		return 0;
	if (count < 0 || (size_t)count > jute_rest(reader).size / ELEMENT_SIZE_MIN) {
		reader->failed = true;
		return 0;
	}
	return (uint32_t)count;
}

void
jute_read_stat(struct jute_reader *reader, struct zk_stat *stat)
{
	stat->czxid = jute_read_long(reader);
	stat->mzxid = jute_read_long(reader);
	stat->ctime = jute_read_long(reader);
	stat->mtime = jute_read_long(reader);
	stat->version = jute_read_int(reader);
	stat->cversion = jute_read_int(reader);
	stat->aversion = jute_read_int(reader);
	stat->ephemeral_owner = jute_read_long(reader);
	stat->data_length = jute_read_int(reader);
	stat->num_children = jute_read_int(reader);
	stat->pzxid = jute_read_long(reader);
}

void
jute_read_acl(struct jute_reader *reader, struct zk_acl *acl)
{
	acl->permissions = jute_read_int(reader);
	acl->scheme = jute_read_bytes(reader);
	acl->id = jute_read_bytes(reader);
}

static inline void
append(struct buffer *out, const void *bytes, size_t size)
{
	if (out->failed || size > out->capacity - out->size) {
		buffer_append(out, bytes, size);
		return;
	}
	memcpy(out->bytes + out->size, bytes, size);
	out->size += size;
}

void
jute_write_bool(struct buffer *out, bool value)
{
	uint8_t byte = value;

	append(out, &byte, sizeof byte);
}

void
jute_write_int(struct buffer *out, int32_t value)
{
	uint32_t bytes = htobe32((uint32_t)value);

	append(out, &bytes, sizeof bytes);
}

void
jute_write_long(struct buffer *out, int64_t value)
{
	uint64_t bytes = htobe64((uint64_t)value);

	append(out, &bytes, sizeof bytes);
}

void
jute_write_bytes(struct buffer *out, struct slice bytes)
{
	CHECK(bytes.size <= INT32_MAX);

	jute_write_int(out, bytes.bytes != NULL ? (int32_t)bytes.size : JUTE_NULL);
	buffer_append(out, bytes.bytes, bytes.size);
}

void
jute_write_stat(struct buffer *out, const struct zk_stat *stat)
{
	jute_write_long(out, stat->czxid);
	jute_write_long(out, stat->mzxid);
	jute_write_long(out, stat->ctime);
	jute_write_long(out, stat->mtime);
	jute_write_int(out, stat->version);
	jute_write_int(out, stat->cversion);
	jute_write_int(out, stat->aversion);
	jute_write_long(out, stat->ephemeral_owner);
	jute_write_int(out, stat->data_length);
	jute_write_int(out, stat->num_children);
	jute_write_long(out, stat->pzxid);
}

void
jute_write_acl(struct buffer *out, const struct zk_acl *acl)
{
	jute_write_int(out, acl->permissions);
	jute_write_bytes(out, acl->scheme);
	jute_write_bytes(out, acl->id);
}

static void
patch(struct buffer *out, size_t offset, const void *bytes, size_t size)
{
	if (out->failed)
		return;
	CHECK(offset + size <= out->size);
	memcpy(out->bytes + offset, bytes, size);
}

void
jute_patch_int(struct buffer *out, size_t offset, int32_t value)
{
	uint32_t bytes = htobe32((uint32_t)value);

	patch(out, offset, &bytes, sizeof bytes);
}

void
jute_patch_long(struct buffer *out, size_t offset, int64_t value)
{
	uint64_t bytes = htobe64((uint64_t)value);

	patch(out, offset, &bytes, sizeof bytes);
}

size_t
jute_packet_begin(struct buffer *out)
{
	size_t begin = out->size;

	jute_write_int(out, 0);
	return begin;
}

void
jute_packet_end(struct buffer *out, size_t begin)
{
	jute_patch_int(out, begin, (int32_t)(out->size - begin - JUTE_LENGTH_SIZE));
}

int
jute_packet_parse(struct slice bytes, size_t body_max, struct slice *body, size_t *used)
{
	struct jute_reader reader = jute_reader_of(bytes);
	int32_t size = jute_read_int(&reader);

	*used = JUTE_LENGTH_SIZE;
	if (reader.failed)
		return SYNOD_RETRY;
	if (size < 0 || (size_t)size > body_max)
		return SYNOD_TOO_LARGE;
	*used += (size_t)size;
	if (bytes.size < *used)
		return SYNOD_RETRY;
	*body = (struct slice){reader.at, (size_t)size};
	return SYNOD_OK;
}
