/* /v1/acl: reads and replaces the ACL of a node. */
#include "client/json/acl.h"
#include "client/record/json_access.h"
#include "server/gateway/http/json.h"
#include "server/gateway/rest/rest.h"
#include "shared/protocol/acl.h"

#define BODY_HINT                                                                                  \
	"send {\"acl\": [{\"scheme\": \"world\", \"id\": \"anyone\", \"permissions\": \"r\"}]}"

static void
on_result(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (request_has_failed(exchange, result))
		return;
	json_open(&json, NULL, '{');
	json_acl_result(&json, request_path(exchange), result);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
acl_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_result, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_get_acl(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

/* Return NULL, or what is wrong.  The strings of ENTRY point into JSON. */
static const char *
read_entry(const cJSON *json, struct synod_acl_entry *entry)
{
	const char *letters = json_get_string(json, "permissions");
	uint32_t permissions;

	entry->scheme = json_get_string(json, "scheme");
	entry->id = json_get_string(json, "id");
	if (letters == NULL || entry->scheme == NULL || entry->id == NULL ||
	    cJSON_GetArraySize(json) != 3)
		return "an entry must have exactly the strings scheme, id and permissions";
	if (!acl_permissions_parse(slice_of(letters), &permissions))
		return "permissions must consist of the letters c, d, r, w and a";
	entry->permissions = permissions;
	return NULL;
}

/* Return NULL, or what is wrong.  Other fields are ignored, so that a response can be sent back. */
static const char *
read_entries(const cJSON *body, struct synod_acl_entry entries[ACL_ENTRIES_MAX], size_t *count)
{
	const cJSON *list = json_get(body, "acl");
	const char *problem = NULL;

	if (!cJSON_IsArray(list))
		return "the body must be an object with the array 'acl'";
	for (const cJSON *field = list->next; field != NULL; field = field->next)
		if (strcmp(field->string, "acl") == 0)
			return "the field 'acl' is repeated";
	if (cJSON_GetArraySize(list) > ACL_ENTRIES_MAX)
		return "an ACL can have at most 256 entries";
	for (const cJSON *item = list->child; item != NULL && problem == NULL; item = item->next)
		problem = read_entry(item, &entries[(*count)++]);
	return problem;
}

static void
send_acl(struct exchange *exchange, const struct synod_acl *acl)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_condition condition = {.kind = SYNOD_IF_ACL_VERSION};
	const struct synod_write_options options = {
		.call = {.done = on_result, .context = exchange},
		.conditions = &condition,
		.condition_count = exchange_has(exchange, "if_version") ? 1 : 0,
	};
	int error = SYNOD_NO_MEMORY;

	if (!exchange_number(exchange, "if_version", 0, &condition.number))
		return;
	if (synod != NULL)
		error = synod_set_acl(synod, request_path(exchange), acl, &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

void
acl_put(struct exchange *exchange)
{
	struct synod_acl_entry entries[ACL_ENTRIES_MAX];
	struct synod_acl acl = {.entries = entries};
	char why[JSON_WHY_SIZE];
	cJSON *body = json_read(buffer_slice(&exchange->body), why);
	const char *problem = body != NULL ? read_entries(body, entries, &acl.count) : why;

	if (problem != NULL)
		exchange_refuse(exchange, 400, problem, BODY_HINT);
	else
		send_acl(exchange, &acl);
	cJSON_Delete(body);
}
