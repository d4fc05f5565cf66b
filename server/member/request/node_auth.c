/*
 * Derives the identities of connections.  A client never names one: `ip` comes from its address,
 * `x509` from its certificate, `digest` from a password that goes no further than this file, and
 * `super` from the digest that the member's settings name.  sasl_logins.c adds `sasl` and `user`.
 */
#include "server/member/request/node_auth.h"

#include <sodium.h>

#include "server/member/request/audit.h"
#include "server/member/request/origin.h"
#include "server/member/request/pending.h"
#include "server/member/state.h"
#include "server/member/zookeeper/sasl_logins.h"
#include "server/network/client/identities.h"
#include "server/zookeeper/filter.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/net/transport_local.h"
#include "shared/tls/tls_subject.h"

#define TOO_MANY "a connection can have at most 64 identities, of 8192 bytes together"

/* The callers of a gateway share its connections, so these must not have the gateway's address or
 * certificate. */
static bool
is_gateway_login(const struct request *request)
{
	struct operation login;

	return request->op == OP_LOGIN &&
	       request_body_decode(OP_LOGIN, request->body, &login, NULL) == SYNOD_OK &&
	       (login.key.size > 0 || login.address.size > 0);
}

static void
add_address(struct client *client)
{
	char host[ADDRESS_HOST_MAX + 1];

	if (stream_is_in_process(client->connection->stream))
		return;
	origin_peer_host(client, host);
	if (host[0] != '\0')
		identities_add(client->identities,
		               &(struct acl_identity){slice_of(ACL_IP), slice_of(host)});
}

static void
add_certificate(struct client *client)
{
	struct stream *stream = client->connection->stream;
	struct buffer subject = BUFFER_EMPTY;

	if (tls_client_subject(client->is_zookeeper ? zookeeper_stream_inner(stream) : stream,
	                       &subject))
		identities_add(client->identities,
		               &(struct acl_identity){slice_of(ACL_X509), buffer_slice(&subject)});
	buffer_fini(&subject);
}

void
node_auth_stamp(struct pending *pending, const struct request *request)
{
	struct client *client = pending->client;

	/* With another request in progress the LOGIN is refused, and that one uses the identities.
	 */
	if (client->in_progress == 1 && is_gateway_login(request)) {
		identities_release(client->identities);
		client->identities = identities_new();
	} else if (client->identities == NULL) {
		client->identities = identities_new();
		add_address(client);
		add_certificate(client);
	}
	pending->identities = identities_current(client->identities);
}

/* Hash both ids first, so that the time reveals neither their content nor their sizes. */
static bool
is_super(const struct member *member, struct slice id)
{
	uint8_t given[crypto_generichash_BYTES], wanted[crypto_generichash_BYTES];
	struct slice super;

	if (member->options.super_digest == NULL)
		return false;
	super = slice_of(member->options.super_digest);
	crypto_generichash(given, sizeof given, id.bytes, id.size, NULL, 0);
	crypto_generichash(wanted, sizeof wanted, super.bytes, super.size, NULL, 0);
	return sodium_memcmp(given, wanted, sizeof given) == 0;
}

static const char *
add_digest_id(struct member *member, struct client *client, struct slice id)
{
	const struct acl_identity super = {slice_of(ACL_SUPER), slice_of("")};

	if (!utf8_is_valid(id))
		return "the user name of a digest identity must be valid UTF-8";
	if (is_super(member, id) &&
	    !acl_identities_have(identities_current(client->identities), ACL_SUPER)) {
		if (!identities_add(client->identities, &super))
			return TOO_MANY;
		audit_login(member, client, "", NULL, SYNOD_OK, "it has proven the super digest");
	}
	return identities_add(client->identities, &(struct acl_identity){slice_of(ACL_DIGEST), id})
	               ? NULL
	               : TOO_MANY;
}

/* Return NULL, or why the request is refused. */
static const char *
add(struct member *member, struct client *client, const struct operation *auth)
{
	struct buffer id = BUFFER_EMPTY;
	const char *why;

	if (auth->scheme.bytes == NULL || slice_equal(auth->scheme, slice_of(ACL_IP)))
		return NULL;
	if (slice_equal(auth->scheme, slice_of(ACL_X509))) /* the secret is ignored */
		return acl_identities_have(identities_current(client->identities), ACL_X509)
		               ? NULL
		               : "the scheme x509 needs a client certificate";
	if (!slice_equal(auth->scheme, slice_of(ACL_DIGEST)))
		return "the scheme of an identity must be digest, ip or x509";
	if (auth->secret.bytes == NULL || auth->secret.size > ACL_SECRET_SIZE_MAX)
		return "the scheme digest needs USER:PASSWORD, of at most 4096 bytes";
	acl_digest_id(&id, auth->secret);
	why = id.failed ? "this member cannot compute SHA-1, which the scheme digest needs"
	                : add_digest_id(member, client, buffer_slice(&id));
	buffer_fini(&id);
	return why;
}

/* List the identities that concern ACLs. */
static void
pack_identities(struct buffer *out, struct slice identities)
{
	struct acl_identity identity;
	struct cursor cursor;
	uint32_t count = 0;

	for (cursor_init(&cursor, identities); acl_identity_next(&cursor, &identity);)
		count += !slice_equal(identity.scheme, slice_of(ACL_USER));
	pack_array(out, 1);
	pack_array(out, count);
	for (cursor_init(&cursor, identities); acl_identity_next(&cursor, &identity);)
		if (!slice_equal(identity.scheme, slice_of(ACL_USER)))
			acl_identity_encode(out, &identity);
	CHECK(!out->failed);
}

void
node_auth_add(struct member *member, struct pending *pending, const struct request *request)
{
	struct client *client = pending->client;
	struct operation auth;
	const char *why;

	if (request_body_decode(OP_AUTH_ADD, request->body, &auth, NULL) != SYNOD_OK) {
		pending_fail(member, pending, SYNOD_BAD_MESSAGE,
		             "AUTH_ADD requires [scheme, secret]");
		return;
	}
	if (client->is_zookeeper && slice_equal(auth.scheme, slice_of(ACL_SASL))) {
		sasl_logins_take(member, pending,
		                 auth.secret.size > 0 ? auth.secret : slice_of(""));
		return;
	}
	why = add(member, client, &auth);
	if (why != NULL) {
		audit_login(member, client, "", NULL, SYNOD_DENIED, why);
		pending_fail(member, pending, SYNOD_DENIED, why);
		return;
	}
	buffer_clear(&member->body);
	pack_identities(&member->body, identities_current(client->identities));
	pending_answer(pending, SYNOD_OK, 0, 0, buffer_slice(&member->body), &member->scratch);
	flusher_touch(&member->flusher, pending->connection);
	pending_free(member, pending);
}
