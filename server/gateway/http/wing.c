/*
 * Wings: a part of the door for each who asks.
 *
 * Requests are made by a handle that is this user at the member, so that nothing here decides
 * what he may do.  A wing has such a handle, and all that goes with it.  When a secret is taken
 * back, the member refuses the handle that had shown it.  wings.c has all of them.
 */
#include <stdio.h>
#include <string.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/http/wings.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/tls/transport_tls.h"

#define WRONG_MS     3000 /* a wrong one is not tried again for so long */
#define IDENTITY_MAX 4096

struct door *
door_whole(struct door *door)
{
	return door->whole != NULL ? door->whole : door;
}

struct synod *
door_own_synod(struct door *door)
{
	return door->own_gate != NULL ? gate_synod(door->own_gate) : NULL;
}

/* ---- who asks ---- */

static int
value_of(uint8_t letter)
{
	static const char letters[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	const char *at = letter != '\0' ? strchr(letters, letter) : NULL;

	return at != NULL ? (int)(at - letters) : -1;
}

/* "user:password" from base64, with a zero byte behind it; OUT has room for it.  False: it is no
 * such. */
static bool
decode_basic(struct slice text, char *out)
{
	uint32_t bits = 0;
	unsigned count = 0;

	while (text.size > 0 && text.bytes[text.size - 1] == '=')
		text.size--;
	for (size_t i = 0; i < text.size; i++) {
		int value = value_of(text.bytes[i]);

		if (value < 0)
			return false;
		bits = bits << 6 | (uint32_t)value;
		count += 6;
		if (count < 8)
			continue;
		count -= 8;
		*out = (char)(bits >> count & 0xff);
		if (*out++ == '\0')
			return false;
	}
	*out = '\0';
	return true;
}

/* What is behind WORD and blanks, in any letter case; absent: it is something else. */
static struct slice
behind(struct slice field, const char *word)
{
	size_t size = strlen(word);

	if (field.size <= size || field.bytes[size] != ' ' ||
	    !slice_is_word((struct slice){field.bytes, size}, word))
		return (struct slice){NULL, 0};
	while (size < field.size && field.bytes[size] == ' ')
		size++;
	return (struct slice){field.bytes + size, field.size - size};
}

/* As Consul's clients send it, old ones in the address. */
static struct slice
consul_token(const struct exchange *exchange)
{
	struct slice token = head_field(&exchange->head, "x-consul-token");
	const char *parameter = exchange_parameter(exchange, "token");

	if (token.size == 0 && parameter != NULL && consul_knows(exchange->path))
		token = slice_of(parameter);
	return token;
}

/* Fill WHO, whose texts are in TEXT.  False: it cannot be read. */
static bool
read_secret(const struct exchange *exchange, struct gate_who *who, char text[IDENTITY_MAX])
{
	struct slice field = head_field(&exchange->head, "authorization");
	struct slice basic = behind(field, "basic"), token = behind(field, "bearer");
	/* It counts for nothing where no rules do. */
	bool is_of_consul = field.size == 0 || consul_knows(exchange->path);
	char *colon;

	if (field.size == 0)
		token = consul_token(exchange);
	if (field.size >= IDENTITY_MAX || token.size >= IDENTITY_MAX)
		return false;
	if (token.size > 0) {
		snprintf(text, IDENTITY_MAX, "%.*s", (int)token.size, (const char *)token.bytes);
		if (is_of_consul) {
			who->user = ACCESS_ANONYMOUS;
			who->password = text;
		} else {
			who->token = text;
		}
		return true;
	}
	if (field.size == 0)
		return true;
	if (basic.size == 0 || !decode_basic(basic, text))
		return false;
	colon = strchr(text, ':');
	if (colon == NULL || colon == text || colon[1] == '\0')
		return false;
	*colon = '\0';
	who->user = text;
	who->password = colon + 1;
	return true;
}

/* ---- an exchange ---- */

bool
wing_enter(struct exchange *exchange)
{
	struct door *door = exchange->door, *wing;
	char text[IDENTITY_MAX], source[300], certificate[CERTIFICATE_ID_SIZE];
	struct gate_who who = {.source = source};

	exchange->visitor->stream->ops->peer_address(exchange->visitor->stream, source,
	                                             sizeof source);
	if (!read_secret(exchange, &who, text)) {
		exchange_fail(exchange, SYNOD_WRONG_LOGIN,
		              "Authorization is neither Basic, with user and password, nor Bearer, "
		              "with a token");
		return false;
	}
	if (!wings_has_secret(&who))
		who.user = visitor_name(exchange->visitor)[0] != '\0'
		                   ? visitor_name(exchange->visitor)
		                   : ACCESS_ANONYMOUS;
	if (!wings_has_secret(&who) && visitor_name(exchange->visitor)[0] != '\0') {
		transport_tls_certificate(exchange->visitor->stream, certificate);
		who.certificate = certificate;
	}
	wing = wings_find(door, &who);
	if (wing == NULL) {
		exchange_fail(exchange, SYNOD_BUSY,
		              "too many users and tokens ask this member over HTTP at once: ask "
		              "another member too");
		return false;
	}
	wing->served++;
	wing->used_ms = door->gate.now_ms;
	exchange->door = wing;
	return true;
}

bool
wing_is_for_nobody(const struct door *wing)
{
	return wing->whole != NULL && !wings_has_secret(&wing->gate.who) &&
	       strcmp(wing->gate.who.user, ACCESS_ANONYMOUS) == 0;
}

void
wing_was_refused(struct door *wing)
{
	if (wing->whole != NULL && wings_has_secret(&wing->gate.who) &&
	    wing->until_ms > gate_now_ms(&wing->gate) + WRONG_MS)
		wing->until_ms = gate_now_ms(&wing->gate) + WRONG_MS;
}
