/* /v1/access: the permissions of a user on a path, and the rules that grant them. */
#include <string.h>

#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/mistakes.h"

#define ACCESS_TIMEOUT_MS 5000

void
access_write_rights(struct json_writer *json, uint64_t rights)
{
	char text[ACCESS_TEXT_SIZE];
	char *rest = text, *word;

	json_open(json, "rights", '[');
	access_format((unsigned)rights, text);
	while (rights != 0 && (word = strsep(&rest, ",")) != NULL)
		json_string(json, NULL, word);
	json_close(json, ']');
}

static void
write_rules(struct json_writer *json, const struct synod_access *access)
{
	json_open(json, "rules", '[');
	for (size_t i = 0; i < access->rule_count; i++) {
		json_open(json, NULL, '{');
		json_string(json, "path", access->rules[i].path);
		json_string(json, "subject", access->rules[i].subject);
		access_write_rights(json, access->rules[i].rights);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static int
write_access(const struct exchange *exchange, struct json_writer *json)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_access *access;
	int error = synod_access(synod, request_path(exchange),
	                         exchange_parameter(exchange, "user"), ACCESS_TIMEOUT_MS, &access);

	if (error != SYNOD_OK)
		return error;
	json_open(json, NULL, '{');
	json_string(json, "path", request_path(exchange));
	json_string(json, "user", access->user);
	json_bool(json, "closed", access->closed);
	access_write_rights(json, access->closed ? access->rights : ACCESS_ALL);
	if (exchange_has(exchange, "user"))
		write_rules(json, access);
	json_close(json, '}');
	synod_access_free(access);
	return SYNOD_OK;
}

void
access_get(struct exchange *exchange)
{
	if (exchange_has(exchange, "login") && user_context_is_anonymous(exchange->user))
		exchange_fail(exchange, SYNOD_WRONG_LOGIN, "the request has no credentials");
	else if (!request_refuse_mistake(exchange,
	                                 mistake_in_check(exchange_parameter(exchange, "user"),
	                                                  request_path(exchange))))
		worker_run_blocking(exchange, WORKER_BLOCKING, access_get, NULL, write_access);
}
