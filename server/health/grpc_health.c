/*
 * A gRPC message is a compression flag, a big-endian 32-bit length and a protocol buffer.  Field 1
 * of the request is the service name, and field 1 of the response is the serving status.
 */
#include "server/health/grpc_health.h"

#include <string.h>
#include <strings.h>

#define PREFIX_SIZE 5
#define SERVING     1

enum wire_type {
	WIRE_VARINT = 0,
	WIRE_FIXED64 = 1,
	WIRE_BYTES = 2,
	WIRE_FIXED32 = 5,
};

#define TAG(field, type) ((field) << 3 | (type))

void
grpc_health_encode(const char *service, struct buffer *body)
{
	uint8_t head[PREFIX_SIZE + 11] = {0};
	size_t length = strlen(service), size = PREFIX_SIZE;

	if (length > 0)
		head[size++] = TAG(1, WIRE_BYTES);
	for (size_t rest = length; rest > 0; rest >>= 7)
		head[size++] = (uint8_t)((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
	for (unsigned i = 0; i < 4; i++)
		head[4 - i] = (uint8_t)((size - PREFIX_SIZE + length) >> 8 * i);
	buffer_append(body, head, size);
	buffer_append(body, service, length);
}

int
grpc_health_status_code(struct slice line)
{
	static const char name[] = "grpc-status:";
	size_t at = sizeof name - 1;
	int code = -1;

	if (line.size < at || strncasecmp((const char *)line.bytes, name, at) != 0)
		return -1;
	while (at < line.size && line.bytes[at] == ' ')
		at++;
	for (; at < line.size && line.bytes[at] >= '0' && line.bytes[at] <= '9' && code < 1000;
	     at++)
		code = (code < 0 ? 0 : 10 * code) + line.bytes[at] - '0';
	return code;
}

static bool
skip(struct slice *rest, uint64_t size)
{
	if (size > rest->size)
		return false;
	*rest = (struct slice){rest->bytes + size, rest->size - size};
	return true;
}

static bool
read_varint(struct slice *rest, uint64_t *value)
{
	*value = 0;
	for (unsigned shift = 0; shift < 64 && rest->size > 0; shift += 7) {
		uint8_t byte = rest->bytes[0];

		skip(rest, 1);
		*value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80)
			return true;
	}
	return false;
}

static bool
read_field(struct slice *rest, uint64_t *status)
{
	uint64_t tag, value;

	if (!read_varint(rest, &tag))
		return false;
	switch (tag & 7) {
	case WIRE_VARINT: return read_varint(rest, tag == TAG(1, WIRE_VARINT) ? status : &value);
	case WIRE_FIXED64: return skip(rest, 8);
	case WIRE_BYTES: return read_varint(rest, &value) && skip(rest, value);
	case WIRE_FIXED32: return skip(rest, 4);
	default: return false;
	}
}

static bool
read_response(struct slice body, uint64_t *status)
{
	uint64_t length = 0;

	if (body.size < PREFIX_SIZE || body.bytes[0] != 0)
		return false;
	for (unsigned i = 1; i < PREFIX_SIZE; i++)
		length = length << 8 | body.bytes[i];
	skip(&body, PREFIX_SIZE);
	if (length != body.size)
		return false;
	while (body.size > 0)
		if (!read_field(&body, status))
			return false;
	return true;
}

static const char *
describe_code(int code)
{
	switch (code) {
	case -1: return "the response has no gRPC status";
	case 4: return "gRPC error DEADLINE_EXCEEDED";
	case 5: return "gRPC error NOT_FOUND: the server does not know the service";
	case 7: return "gRPC error PERMISSION_DENIED";
	case 8: return "gRPC error RESOURCE_EXHAUSTED";
	case 12: return "gRPC error UNIMPLEMENTED: the server has no health service";
	case 13: return "gRPC error INTERNAL";
	case 14: return "gRPC error UNAVAILABLE";
	case 16: return "gRPC error UNAUTHENTICATED";
	default: return "the gRPC call failed";
	}
}

bool
grpc_health_is_serving(int code, struct slice body, const char **why)
{
	static const char *const texts[] = {"gRPC status UNKNOWN", "gRPC status SERVING",
	                                    "gRPC status NOT_SERVING",
	                                    "gRPC status SERVICE_UNKNOWN"};
	uint64_t status = 0;

	if (code != 0 || !read_response(body, &status)) {
		*why = code != 0 ? describe_code(code) : "malformed gRPC response";
		return false;
	}
	*why = texts[status < sizeof texts / sizeof texts[0] ? status : 0];
	return status == SERVING;
}
