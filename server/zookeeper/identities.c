/* auth, sasl and whoAmI: the identities of a connection, which the member keeps. */
#include <string.h>

#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "server/zookeeper/session.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/acl.h"

/* Without a scheme the member only lists the identities.  Later requests wait, so that none runs
 * after a failed authentication. */
static void
send_identity(struct zk_stream *stream, struct zk_call *call, struct slice scheme,
              struct slice secret, zk_continuation *on_response)
{
	request_body_encode(
		zk_native_body(stream),
		&(struct operation){.op = OP_AUTH_ADD, .scheme = scheme, .secret = secret});
	if (zk_native_is_too_large(stream)) {
		on_response(stream, call,
		            &(struct response){.error = SYNOD_TOO_LARGE, .result = slice_of("")});
		return;
	}
	zk_call_set_barrier(stream, call);
	call->on_response = on_response;
	zk_native_send(stream, (struct request){.xid = call->id, .op = OP_AUTH_ADD});
}

static void
refuse_auth(struct zk_stream *stream, struct zk_call *call)
{
	zk_respond_and_close(stream, call, ZK_AUTH_FAILED, ZOOKEEPER_CLOSE_AUTH_FAILED,
	                     "authentication failed: the scheme must be digest, ip, or x509 with a "
	                     "client certificate, and the identities within their limits");
}

static void
on_authenticated(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	if (response->error == SYNOD_OK)
		zk_respond(stream, call, ZK_OK);
	else
		refuse_auth(stream, call);
}

void
zk_auth(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice scheme, secret;

	jute_read_int(reader); /* an unused type */
	scheme = jute_read_bytes(reader);
	secret = jute_read_bytes(reader);
	if (reader->failed)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT, "an auth request is malformed");
	else if (scheme.size == 0 || !utf8_is_valid(scheme) ||
	         slice_equal(scheme, slice_of(ACL_SASL)))
		refuse_auth(stream, call);
	else
		send_identity(stream, call, scheme, secret, on_authenticated);
	/* If it fails, no later request is translated. */
	stream->session.has_digest |= slice_equal(scheme, slice_of(ACL_DIGEST));
}

static void
on_token(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	bool is_required = zk_filter_options(stream->filter)->requires_sasl;
	struct cursor result = zk_native_result(response);
	struct slice token = {NULL, 0};

	if (response->error != SYNOD_OK) {
		zk_respond_and_close(stream, call, is_required ? ZK_SASL_REQUIRED : ZK_AUTH_FAILED,
		                     ZOOKEEPER_CLOSE_AUTH_FAILED, "the SASL login failed");
		return;
	}
	if (!cursor_nil(&result))
		token = cursor_binary(&result);
	if (cursor_bool(&result)) {
		struct slice id = cursor_string(&result);

		buffer_append(&stream->session.sasl_id, id.bytes, id.size);
		zk_session_touch(stream);
	}
	jute_write_bytes(zk_response_begin(stream, call), token);
	zk_response_end(stream, call);
}

void
zk_sasl(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice token = jute_read_bytes(reader);

	if (reader->failed)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT, "a sasl request is malformed");
	else
		send_identity(stream, call, slice_of(ACL_SASL), token, on_token);
}

/* A digest identity is shown without its hash. */
static struct slice
user_of(const struct acl_identity *identity)
{
	struct slice user = identity->id;
	const uint8_t *colon = user.size > 0 ? memchr(user.bytes, ':', user.size) : NULL;

	if (colon != NULL && slice_equal(identity->scheme, slice_of(ACL_DIGEST)))
		user.size = (size_t)(colon - user.bytes);
	return user;
}

static void
on_identities(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);
	uint32_t count = cursor_array(&result);
	struct acl_identity identity;
	struct buffer *out;

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	out = zk_response_begin(stream, call);
	jute_write_int(out, (int32_t)count);
	for (; count > 0 && acl_identity_next(&result, &identity); count--) {
		jute_write_bytes(out, identity.scheme);
		jute_write_bytes(out, user_of(&identity));
	}
	zk_response_end(stream, call);
}

void
zk_who_am_i(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	(void)reader;
	send_identity(stream, call, (struct slice){NULL, 0}, (struct slice){NULL, 0},
	              on_identities);
}
