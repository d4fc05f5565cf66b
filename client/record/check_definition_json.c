/* Encodes and decodes check definitions. */
#include <stddef.h>
#include <string.h>

#include "client/record/check_definition.h"
#include "client/record/instance_error.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "client/record/record.h"
#include "shared/base/json_writer.h"

enum field_type {
	FIELD_TEXT,
	FIELD_DURATION,
	FIELD_COUNT,
	FIELD_FLAG,
	FIELD_KIND,
	FIELD_HEADERS,
	FIELD_STATUS
};

/* clang-format off */
#define FIELD(name, type) {#name, FIELD_##type, offsetof(struct synod_check_definition, name)}
/* clang-format on */

static const struct field {
	const char *name;
	enum field_type type;
	size_t offset;
} fields[] = {
	FIELD(id, TEXT),
	FIELD(name, TEXT),
	FIELD(notes, TEXT),
	FIELD(kind, KIND),
	FIELD(target, TEXT),
	FIELD(interval_ms, DURATION),
	FIELD(timeout_ms, DURATION),
	FIELD(ttl_ms, DURATION),
	FIELD(deregister_after_ms, DURATION),
	FIELD(successes_before_passing, COUNT),
	FIELD(failures_before_warning, COUNT),
	FIELD(failures_before_critical, COUNT),
	FIELD(method, TEXT),
	FIELD(headers, HEADERS),
	FIELD(body, TEXT),
	FIELD(disable_redirects, FLAG),
	FIELD(use_tls, FLAG),
	FIELD(tls_skip_verify, FLAG),
	FIELD(tls_server_name, TEXT),
	FIELD(status, STATUS),
	FIELD(output, TEXT),
};

#define FIELD_TOTAL (sizeof fields / sizeof fields[0])

/* ---- encoding ---- */

/* Return the first header with the smallest name after AFTER (NULL: of all), or COUNT. */
static size_t
next_header(const struct synod_pair *headers, size_t count, const char *after)
{
	size_t next = count;

	for (size_t i = 0; i < count; i++)
		if ((after == NULL || strcmp(headers[i].name, after) > 0) &&
		    (next == count || strcmp(headers[i].name, headers[next].name) < 0))
			next = i;
	return next;
}

/* Names are sorted, so that a client's map order does not make a registration differ. */
static void
write_headers(struct json_writer *json, const struct synod_pair *headers, size_t count)
{
	if (count == 0)
		return;
	json_open(json, "headers", '{');
	for (size_t first = next_header(headers, count, NULL); first < count;
	     first = next_header(headers, count, headers[first].name)) {
		json_open(json, headers[first].name, '[');
		for (size_t i = first; i < count; i++)
			if (strcmp(headers[i].name, headers[first].name) == 0)
				json_string(json, NULL, headers[i].value);
		json_close(json, ']');
	}
	json_close(json, '}');
}

static void
write_field(struct json_writer *json, const struct synod_check_definition *check,
            const struct field *field)
{
	const void *value = (const char *)check + field->offset;

	switch (field->type) {
	case FIELD_TEXT:
		if (*(const char *const *)value != NULL && **(const char *const *)value != '\0')
			json_string(json, field->name, *(const char *const *)value);
		break;
	case FIELD_DURATION:
		if (*(const uint64_t *)value != 0)
			json_number(json, field->name, *(const uint64_t *)value);
		break;
	case FIELD_COUNT:
		if (*(const unsigned *)value != 0)
			json_number(json, field->name, *(const unsigned *)value);
		break;
	case FIELD_FLAG:
		if (*(const bool *)value)
			json_bool(json, field->name, true);
		break;
	case FIELD_KIND: json_string(json, field->name, synod_check_kind_name(check->kind)); break;
	case FIELD_HEADERS: write_headers(json, check->headers, check->header_count); break;
	case FIELD_STATUS: break;
	}
}

void
check_definition_encode(const struct synod_check_definition *definition, struct buffer *text)
{
	struct synod_check_definition check = *definition;
	struct json_writer json = {.text = *text};

	check.output = NULL;
	check_definition_set_defaults(&check);
	json_open(&json, NULL, '{');
	for (size_t i = 0; i < FIELD_TOTAL; i++)
		write_field(&json, &check, &fields[i]);
	json_close(&json, '}');
	*text = json.text;
}

/* ---- decoding: the read functions return a problem or NULL ---- */

struct decoder {
	struct synod_check_definition check;
	struct synod_pair headers[CHECK_HEADERS_MAX];
	uint32_t seen; /* a bit for each field */
};

static const char *
add_header(struct decoder *decoder, const char *name, const cJSON *value)
{
	if (!cJSON_IsString(value))
		return "must have strings or arrays of strings as values";
	if (decoder->check.header_count == CHECK_HEADERS_MAX)
		return "can have at most 64 values";
	decoder->headers[decoder->check.header_count++] =
		(struct synod_pair){name, value->valuestring};
	return NULL;
}

static const char *
read_headers(struct decoder *decoder, const cJSON *object)
{
	const char *problem = NULL;

	if (!cJSON_IsObject(object))
		return "must be an object";
	decoder->check.headers = decoder->headers;
	for (const cJSON *item = object->child; item != NULL && problem == NULL;
	     item = item->next) {
		if (!cJSON_IsArray(item)) {
			problem = add_header(decoder, item->string, item);
			continue;
		}
		for (const cJSON *at = item->child; at != NULL && problem == NULL; at = at->next)
			problem = add_header(decoder, item->string, at);
	}
	return problem;
}

static const char *
read_integer(const cJSON *item, enum field_type type, void *value)
{
	double max = type == FIELD_COUNT ? UINT32_MAX : JSON_INTEGER_MAX;

	if (!cJSON_IsNumber(item) || !(item->valuedouble >= 0))
		return "must be a non-negative integer";
	if (item->valuedouble > max)
		return "is too large";
	if ((double)(uint64_t)item->valuedouble != item->valuedouble)
		return "must be a non-negative integer";
	if (type == FIELD_COUNT)
		*(unsigned *)value = (unsigned)item->valuedouble;
	else
		*(uint64_t *)value = (uint64_t)item->valuedouble;
	return NULL;
}

static const char *
read_status(struct synod_check_definition *check, const cJSON *item)
{
	int health = record_health_of(json_as_text(item));

	if (health < 0)
		return "must be passing, warning or critical";
	check->has_status = true;
	check->status = (enum synod_health)health;
	return NULL;
}

static const char *
read_field(struct decoder *decoder, const struct field *field, const cJSON *item)
{
	void *value = (char *)&decoder->check + field->offset;

	switch (field->type) {
	case FIELD_TEXT:
		*(const char **)value = cJSON_GetStringValue(item);
		return cJSON_IsString(item) ? NULL : "must be a string";
	case FIELD_FLAG:
		*(bool *)value = cJSON_IsTrue(item);
		return cJSON_IsBool(item) ? NULL : "must be true or false";
	case FIELD_KIND:
		decoder->check.kind = check_kind_of(json_as_text(item));
		return decoder->check.kind != 0 ? NULL : "must be http, tcp, grpc, ttl or external";
	case FIELD_HEADERS: return read_headers(decoder, item);
	case FIELD_STATUS: return read_status(&decoder->check, item);
	default: return read_integer(item, field->type, value);
	}
}

static const char *
read_member(struct decoder *decoder, const cJSON *item)
{
	for (size_t i = 0; i < FIELD_TOTAL; i++) {
		if (strcmp(item->string, fields[i].name) != 0)
			continue;
		if ((decoder->seen & (1U << i)) != 0)
			return "appears twice";
		decoder->seen |= 1U << i;
		return cJSON_IsNull(item) ? NULL : read_field(decoder, &fields[i], item);
	}
	return "is unknown";
}

int
check_definition_from_json(const cJSON *json, struct synod_check_definition **definition, char *why)
{
	struct decoder decoder = {0};
	int error;

	*definition = NULL;
	if (!cJSON_IsObject(json))
		return instance_error(why, SYNOD_BAD_ARGUMENT, "invalid check: not a JSON object");
	for (const cJSON *item = json->child; item != NULL; item = item->next) {
		const char *problem = read_member(&decoder, item);

		if (problem != NULL)
			return instance_error(why, SYNOD_BAD_ARGUMENT,
			                      "invalid check: the field '%.60s' %s", item->string,
			                      problem);
	}
	error = check_definition_validate(&decoder.check, why);
	if (error != SYNOD_OK)
		return error;
	*definition = check_definition_copy(&decoder.check);
	return *definition != NULL ? SYNOD_OK
	                           : instance_error(why, SYNOD_NO_MEMORY, "out of memory");
}

int
check_definition_decode(struct slice text, struct synod_check_definition **definition, char *why)
{
	const char *problem;
	cJSON *json = json_text_parse(text, &problem);
	int error;

	*definition = NULL;
	if (json == NULL)
		return instance_error(why, SYNOD_BAD_ARGUMENT, "invalid check: %s", problem);
	error = check_definition_from_json(json, definition, why);
	cJSON_Delete(json);
	if (*definition != NULL)
		check_definition_set_defaults(*definition);
	return error;
}
