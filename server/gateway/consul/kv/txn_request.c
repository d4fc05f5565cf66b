/* Parses the operations of /v1/txn. */
#include "server/gateway/consul/kv/txn_request.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "shared/base/check.h"

static const struct {
	const char *name;
	enum kv_verb verb;
	bool has_index;
} verbs[] = {
	{"set", KV_SET, false},
	{"cas", KV_SET, true},
	{"lock", KV_LOCK, false},
	{"unlock", KV_UNLOCK, false},
	{"delete", KV_DELETE, false},
	{"delete-cas", KV_DELETE, true},
	{"delete-tree", KV_DELETE_TREE, false},
	{"get", KV_GET, false},
	{"get-or-empty", KV_GET_OR_EMPTY, false},
	{"get-tree", KV_GET_TREE, false},
	{"check-index", KV_CHECK_INDEX, true},
	{"check-session", KV_CHECK_SESSION, false},
	{"check-not-exists", KV_CHECK_NOT_EXISTS, false},
};

/* ---- exact numbers ---- */

static bool
is_one_of(uint8_t byte, const char *set)
{
	return byte != 0 && strchr(set, byte) != NULL;
}

/* Return the next number in *TEXT, which is valid JSON, and advance *TEXT past it. */
static struct slice
next_number(struct slice *text)
{
	bool is_quoted = false;
	size_t at = 0, end;
	struct slice number;

	for (; at < text->size && (is_quoted || !is_one_of(text->bytes[at], "-0123456789")); at++) {
		if (text->bytes[at] == '"')
			is_quoted = !is_quoted;
		else if (text->bytes[at] == '\\' && at + 1 < text->size)
			at++;
	}
	for (end = at; end < text->size && is_one_of(text->bytes[end], "+-.0123456789eE"); end++)
		continue;
	number = (struct slice){text->bytes + at, end - at};
	*text = (struct slice){text->bytes + end, text->size - end};
	return number;
}

/* cJSON keeps items in the order of the text, and limits their nesting. */
static void
keep_numbers(cJSON *item, struct slice *text) /* NOLINT(misc-no-recursion): bounded by cJSON */
{
	for (; item != NULL; item = item->next) {
		struct slice number;

		keep_numbers(item->child, text);
		if (!cJSON_IsNumber(item))
			continue;
		number = next_number(text);
		item->type = cJSON_Raw;
		item->valuestring = cJSON_malloc(number.size + 1);
		CHECK(item->valuestring != NULL);
		memcpy(item->valuestring, number.bytes, number.size);
		item->valuestring[number.size] = '\0';
	}
}

cJSON *
txn_read_json(struct slice body, char why[JSON_WHY_SIZE])
{
	cJSON *json = json_read(body, why);

	keep_numbers(json, &body);
	return json;
}

/* ---- fields ---- */

const char *
txn_string(const cJSON *item, const char *field)
{
	return consul_json_string(consul_json_field(item, "KV"), field);
}

static bool
parse_number(const cJSON *json, const char *name, uint64_t *number)
{
	const cJSON *value = consul_json_field(json, name);

	if (json_is_absent(value))
		return true;
	if (!cJSON_IsRaw(value) ||
	    strspn(value->valuestring, "0123456789") != strlen(value->valuestring))
		return false;
	errno = 0;
	*number = strtoull(value->valuestring, NULL, 10);
	return errno == 0;
}

static bool
decode_value(const char *text, struct slice *value, uint8_t **values)
{
	value->bytes = *values;
	if (sodium_base642bin(*values, strlen(text), text, strlen(text), "\r\n", &value->size, NULL,
	                      sodium_base64_VARIANT_ORIGINAL) != 0)
		return false;
	*values += value->size;
	return true;
}

/* Return the name of the first malformed field, or NULL. */
static const char *
parse_fields(const cJSON *json, struct kv_operation *operation, uint8_t **values)
{
	static const char *const strings[] = {"Verb", "Key", "Value", "Session"};

	for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++) {
		const cJSON *value = consul_json_field(json, strings[i]);

		if (!json_is_absent(value) && !cJSON_IsString(value))
			return strings[i];
	}
	operation->key = slice_of(consul_json_string(json, "Key"));
	operation->session = kv_session_of(consul_json_string(json, "Session"));
	if (!parse_number(json, "Flags", &operation->flags))
		return "Flags";
	if (!parse_number(json, "Index", &operation->index))
		return "Index";
	if (!decode_value(consul_json_string(json, "Value"), &operation->value, values))
		return "Value";
	if (consul_json_string(json, "Namespace")[0] != '\0' &&
	    strcmp(consul_json_string(json, "Namespace"), "default") != 0)
		return "Namespace";
	if (consul_json_string(json, "Partition")[0] != '\0' &&
	    strcmp(consul_json_string(json, "Partition"), "default") != 0)
		return "Partition";
	return NULL;
}

enum txn_problem
txn_parse_operation(const cJSON *item, struct kv_operation *operation, uint8_t **values,
                    const char **field)
{
	const cJSON *json = cJSON_IsObject(item) ? consul_json_field(item, "KV") : NULL;

	*operation = (struct kv_operation){.verb = KV_GET};
	*field = "KV";
	if (json_is_absent(json))
		return cJSON_IsObject(item) ? TXN_NOT_KV : TXN_MALFORMED;
	if (cJSON_IsObject(json))
		*field = parse_fields(json, operation, values);
	if (*field != NULL)
		return TXN_MALFORMED;
	for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
		if (strcmp(consul_json_string(json, "Verb"), verbs[i].name) != 0)
			continue;
		operation->verb = verbs[i].verb;
		operation->has_index = verbs[i].has_index;
		if (operation->verb == KV_GET_TREE && operation->key.size == 0)
			operation->verb = KV_GET; /* Consul refuses both alike */
		return TXN_VALID;
	}
	return TXN_UNKNOWN_VERB;
}
