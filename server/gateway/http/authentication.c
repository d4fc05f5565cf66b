/* Reads the credentials of a request: Basic, Bearer, an API's own token, or a certificate. */
#include "server/gateway/http/authentication.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "server/gateway/http/api.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/context_table.h"
#include "server/gateway/http/router.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"
#include "shared/tls/transport_tls.h"

#define REJECTED_TTL_MS  3000 /* rejected credentials are not verified again for this time */
#define CREDENTIALS_SIZE 4096

/* Return what follows SCHEME in an Authorization header; empty if it has another scheme. */
static struct slice
after_scheme(struct slice header, const char *scheme)
{
	size_t size = strlen(scheme);

	if (header.size <= size || header.bytes[size] != ' ' ||
	    !slice_is_word((struct slice){header.bytes, size}, scheme))
		return (struct slice){NULL, 0};
	while (size < header.size && header.bytes[size] == ' ')
		size++;
	return (struct slice){header.bytes + size, header.size - size};
}

/* Decode "user:password" from base64, with or without padding. */
static bool
read_basic(struct slice encoded, struct client_identity *identity, char text[CREDENTIALS_SIZE])
{
	size_t size;
	char *colon;

	while (encoded.size > 0 && encoded.bytes[encoded.size - 1] == '=')
		encoded.size--;
	if (encoded.size == 0 ||
	    sodium_base642bin((unsigned char *)text, CREDENTIALS_SIZE - 1,
	                      (const char *)encoded.bytes, encoded.size, NULL, &size, NULL,
	                      sodium_base64_VARIANT_ORIGINAL_NO_PADDING) != 0)
		return false;
	text[size] = '\0';
	colon = strchr(text, ':');
	if (strlen(text) != size || colon == NULL || colon == text || colon[1] == '\0')
		return false;
	*colon = '\0';
	identity->user = text;
	identity->password = colon + 1;
	return true;
}

/* Return the token in the header or query parameter that an API defines, if there is one. */
static struct slice
find_api_token(const struct exchange *exchange)
{
	struct slice token = {NULL, 0};

	for (const struct http_api *const *at = exchange->user->server->apis;
	     *at != NULL && token.size == 0; at++) {
		const struct http_api *api = *at;
		const char *parameter = NULL;

		if (api->token_header != NULL)
			token = head_field(&exchange->head, api->token_header);
		if (api->token_parameter != NULL)
			parameter = exchange_parameter(exchange, api->token_parameter);
		if (token.size == 0 && parameter != NULL && router_api_has(api, exchange->path))
			token = slice_of(parameter);
	}
	return token;
}

static bool
is_bearer_optional(const struct exchange *exchange)
{
	for (const struct http_api *const *api = exchange->user->server->apis; *api != NULL; api++)
		if ((*api)->token_header != NULL && router_api_has(*api, exchange->path))
			return true;
	return false;
}

/* As in Consul, a token precedes the password that an authenticating proxy passes on. */
static struct slice
find_token(const struct exchange *exchange)
{
	struct slice bearer = after_scheme(head_field(&exchange->head, "authorization"), "bearer");

	return bearer.size > 0 ? bearer : find_api_token(exchange);
}

bool
authentication_has_token(const struct exchange *exchange)
{
	const atomic_bool *is_enabled = exchange->user->server->gateway.has_access_control;

	return is_enabled != NULL && atomic_load(is_enabled) && find_token(exchange).size > 0;
}

/* Fill IDENTITY with strings in TEXT.  Return false if the credentials are malformed. */
static bool
read_secret(const struct exchange *exchange, struct client_identity *identity,
            char text[CREDENTIALS_SIZE])
{
	struct slice header = head_field(&exchange->head, "authorization");
	struct slice token = find_token(exchange);

	if (header.size >= CREDENTIALS_SIZE || token.size >= CREDENTIALS_SIZE)
		return false;
	if (token.size == 0)
		return header.size == 0 ||
		       read_basic(after_scheme(header, "basic"), identity, text);
	snprintf(text, CREDENTIALS_SIZE, "%.*s", (int)token.size, (const char *)token.bytes);
	if (after_scheme(header, "bearer").size == 0 || is_bearer_optional(exchange)) {
		identity->user = ACCESS_ANONYMOUS;
		identity->password = text;
	} else {
		identity->token = text;
	}
	return true;
}

bool
authenticate(struct exchange *exchange)
{
	struct http_server *server = exchange->user->server;
	struct stream *stream = exchange->connection->stream;
	char text[CREDENTIALS_SIZE], source[300], certificate[CERTIFICATE_ID_SIZE];
	struct client_identity identity = {.source = source};
	struct user_context *user;

	stream->ops->peer_address(stream, source, sizeof source);
	snprintf(exchange->trace.caller, sizeof exchange->trace.caller, "%.*s",
	         (int)sizeof exchange->trace.caller - 1, source);
	handle_use_trace(&exchange->trace);
	if (!read_secret(exchange, &identity, text)) {
		exchange_fail(exchange, SYNOD_WRONG_LOGIN,
		              "the Authorization header must be Basic with a user and password, or "
		              "Bearer with a token");
		return false;
	}
	if (!identity_has_secret(&identity)) {
		const char *name = http_connection_certificate_name(exchange->connection);

		identity.user = name[0] != '\0' ? name : ACCESS_ANONYMOUS;
		if (name[0] != '\0') {
			transport_tls_certificate(stream, certificate);
			identity.certificate = certificate;
		}
	}
	user = context_table_get(server->contexts, &identity);
	if (user == NULL) {
		exchange_fail(exchange, SYNOD_BUSY,
		              "too many distinct users and tokens have HTTP requests in flight on "
		              "this member: spread the requests across members");
		return false;
	}
	user->exchange_count++;
	user->used_ms = server->loop.now_ms;
	exchange->user = user;
	return true;
}

struct verification {
	struct exchange *exchange;
	exchange_handler *next;
};

/* A denial shows that the login has succeeded. */
static void
on_verified(void *context, const struct synod_result *result)
{
	struct verification verification = *(struct verification *)context;

	free(context);
	if (result->error != SYNOD_OK && result->error != SYNOD_DENIED) {
		exchange_fail(verification.exchange, result->error, result->message);
	} else if (verification.exchange->connection == NULL) {
		exchange_free(verification.exchange);
	} else {
		handle_use_trace(&verification.exchange->trace);
		verification.next(verification.exchange);
		synod_trace_use(NULL);
	}
}

void
authentication_verify(struct exchange *exchange, exchange_handler *next)
{
	struct verification *verification = check_malloc(sizeof *verification);
	const struct synod_read_options options = {
		.call = {.done = on_verified, .context = verification},
		.consistency = SYNOD_LOCAL,
	};
	struct synod *synod = exchange_synod(exchange);
	int error;

	*verification = (struct verification){exchange, next};
	error = synod != NULL ? synod_stat(synod, "/", &options, NULL) : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK) {
		free(verification);
		exchange_fail(exchange, error, NULL);
	}
}

void
authentication_failed(struct user_context *user)
{
	uint64_t expires_ms = user_context_now_ms(user) + REJECTED_TTL_MS;

	if (identity_has_secret(&user->client.identity) && user->expires_ms > expires_ms)
		user->expires_ms = expires_ms;
}
