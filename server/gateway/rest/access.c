/* /v1/access: who asks, and what he may do. */
#include <string.h>

#include "server/gateway/http/errand.h"
#include "server/gateway/http/internal.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

#define ACCESS_MS 5000

static void
add_rights(struct json_writer *document, uint64_t rights)
{
	char text[ACCESS_TEXT_SIZE];
	char *rest = text, *word;

	json_open(document, "rights", '[');
	access_format((unsigned)rights, text);
	while (rights != 0 && (word = strsep(&rest, ",")) != NULL)
		json_string(document, NULL, word);
	json_close(document, ']');
}

static int
tell_access(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_access *access;
	int error = synod_access(synod, tree_path(exchange), NULL, ACCESS_MS, &access);

	if (error != SYNOD_OK)
		return error;
	json_open(document, NULL, '{');
	json_string(document, "path", tree_path(exchange));
	json_string(document, "user", access->user);
	json_bool(document, "closed", access->closed);
	add_rights(document, access->closed ? access->rights : ACCESS_ALL);
	json_close(document, '}');
	synod_access_free(access);
	return SYNOD_OK;
}

void
access_get(struct exchange *exchange)
{
	if (exchange_has(exchange, "login") && wing_is_for_nobody(exchange->door))
		exchange_fail(exchange, SYNOD_WRONG_LOGIN, "nobody has logged in");
	else
		errand_send(exchange, access_get, NULL, tell_access);
}
