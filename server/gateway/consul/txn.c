/* /v1/txn: several keys at once, as [{"KV": {"Verb": "set", "Key": "a", "Value": "aGk="}}, ...]. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/deal.h"
#include "server/gateway/consul/entry.h"
#include "server/gateway/consul/offer.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"

static const struct {
	const char *name;
	enum wish_verb verb;
	bool has_index;
} verbs[] = {
	{"set", WISH_SET, false},
	{"cas", WISH_SET, true},
	{"lock", WISH_LOCK, false},
	{"unlock", WISH_UNLOCK, false},
	{"delete", WISH_DELETE, false},
	{"delete-cas", WISH_DELETE, true},
	{"get", WISH_GET, false},
	{"get-or-empty", WISH_GET_OR_NONE, false},
	{"check-index", WISH_CHECK_INDEX, true},
	{"check-session", WISH_CHECK_SESSION, false},
	{"check-not-exists", WISH_CHECK_ABSENT, false},
};

/* ---- answers ---- */

static void
add_result(struct json_writer *document, const struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;
	struct entry entry = {.key = wish->key, .value = wish->value};

	if (wish->verb == WISH_DELETE || wish->verb == WISH_CHECK_ABSENT)
		return;
	entry.flags = wish->verb <= WISH_UNLOCK ? wish->flags : facts->flags;
	entry.locks = facts->locks + (wish->verb == WISH_LOCK && facts->held_by == 0);
	entry.session = wish->verb == WISH_LOCK     ? wish->session
	                : wish->verb == WISH_UNLOCK ? 0
	                                            : facts->held_by;
	entry.created = facts->created;
	entry.modified = facts->modified;
	json_open(document, NULL, '{');
	consul_add_entry(document, "KV", &entry);
	json_close(document, '}');
}

static void
add_errors(struct json_writer *document, const struct deal *deal)
{
	for (size_t i = 0; i < deal->count; i++) {
		if (deal->wishes[i].why[0] == '\0')
			continue;
		json_open(document, NULL, '{');
		json_number(document, "OpIndex", i);
		json_string(document, "What", deal->wishes[i].why);
		json_close(document, '}');
	}
}

static void
on_done(struct deal *deal, uint64_t revision, bool is_done)
{
	struct json_writer document = {0};

	json_open(&document, NULL, '{');
	if (is_done) {
		json_open(&document, "Results", '[');
		for (size_t i = 0; i < deal->count; i++)
			add_result(&document, &deal->wishes[i]);
		json_close(&document, ']');
		json_string(&document, "Errors", NULL);
	} else {
		json_string(&document, "Results", NULL);
		json_open(&document, "Errors", '[');
		add_errors(&document, deal);
		json_close(&document, ']');
	}
	json_close(&document, '}');
	consul_index(deal->exchange, revision);
	answer_document(deal->exchange, is_done ? 200 : 409, &document);
}

/* ---- reading ---- */

static bool
read_value(struct deal *deal, struct wish *wish, const char *text, size_t *used)
{
	size_t size;

	if (sodium_base642bin(deal->data + *used, strlen(text) + 1, text, strlen(text), NULL, &size,
	                      NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
		return false;
	wish->data = (struct slice){deal->data + *used, size};
	*used += size;
	return true;
}

static uint64_t
read_number(const cJSON *json, const char *name)
{
	const cJSON *value = cJSON_GetObjectItem(json, name);

	return cJSON_IsNumber(value) && value->valuedouble > 0 && value->valuedouble < 1.8e19
	               ? (uint64_t)value->valuedouble
	               : 0;
}

/* NULL, or what is wrong. */
static const char *
read_wish(struct deal *deal, struct wish *wish, const cJSON *json, size_t *used)
{
	const cJSON *operation = cJSON_GetObjectItem(json, "KV");
	const char *verb = offer_text(operation, "Verb");
	const char *session = offer_text(operation, "Session");

	if (!cJSON_IsObject(operation))
		return "only operations on keys are known here, as {\"KV\": {...}}";
	for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
		if (strcmp(verb, verbs[i].name) != 0)
			continue;
		wish->verb = verbs[i].verb;
		wish->has_index = verbs[i].has_index;
		wish->key = offer_text(operation, "Key");
		wish->flags = read_number(operation, "Flags");
		wish->index = read_number(operation, "Index");
		wish->session = consul_session_lease(session);
		if ((wish->verb == WISH_LOCK || wish->verb == WISH_UNLOCK) && wish->session == 0)
			return "there is no such session";
		if (!read_value(deal, wish, offer_text(operation, "Value"), used))
			return "Value is no base64";
		return NULL;
	}
	return "unknown KV verb: set, cas, lock, unlock, delete, delete-cas, get, get-or-empty, "
	       "check-index, check-session and check-not-exists are known";
}

static void
refuse(struct deal *deal, size_t index, const char *why)
{
	deal->wishes[index].why[0] = '\0';
	snprintf(deal->wishes[index].why, sizeof deal->wishes[index].why, "%s", why);
	on_done(deal, 0, false);
	deal_free(deal);
}

void
consul_txn(struct exchange *exchange)
{
	struct slice body = buffer_slice(&exchange->body);
	char fault[JSON_WHY_SIZE];
	cJSON *json = json_read(body, fault);
	size_t count = (size_t)cJSON_GetArraySize(json), used = 0, i = 0;
	struct deal *deal;
	const char *why = NULL;
	const cJSON *item;

	if (json == NULL) {
		consul_refuse(exchange, 400, "Request decode failed: %s", fault);
		return;
	}
	if (!cJSON_IsArray(json) || count > WISHES_MAX) {
		cJSON_Delete(json);
		consul_refuse(exchange, count > WISHES_MAX ? 413 : 400,
		              "a transaction is a list of at most %d operations", WISHES_MAX);
		return;
	}
	deal = deal_new(exchange, count, on_done);
	deal->json = json;
	deal->data = check_malloc(body.size + WISHES_MAX);
	cJSON_ArrayForEach(item, json)
	{
		why = read_wish(deal, &deal->wishes[i], item, &used);
		if (why != NULL)
			break;
		i++;
	}
	if (why != NULL)
		refuse(deal, i, why);
	else
		deal_begin(deal);
}
