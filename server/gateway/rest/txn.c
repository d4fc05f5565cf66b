/*
 * /v1/txn: transactions as JSON.
 *
 *   {"if":   [CONDITION...],          all must hold; left out: none
 *    "then": [OPERATION...],
 *    "else": [OPERATION...]}          if one does not
 *
 *   CONDITION  {"path": "/a", FIELD: VALUE}, with one FIELD:
 *              exists: true or false; data: a text, or null for none;
 *              version, created, modified, owner, children, children_version: a number, or
 *              a text such as "< 5", "> 5" or "!= 5"; token: that of a present holder of the lock
 *   OPERATION  {"op": "put", "path": "/a", "data": "text", ...}
 *              op: get, stat, list, check, create, set, put, delete; also data_base64,
 *              parents, sequential, recurse: true; ttl: seconds; if: [CONDITION...], whose path may
 *              be left out
 */
#include <cjson/cJSON.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/op.h"
#include "shared/protocol/protocol.h"

/* Larger numbers are not exact in JSON as most programs read it. */
#define EXACT_MAX 9007199254740992.0

/* An object here has fewer. */
#define MEMBERS_MAX 16

struct step {
	struct synod_operation operation;
	struct synod_write_options write;
	struct synod_condition *conditions;
	uint8_t *data; /* from base64 */
};

struct script {
	cJSON *json;
	struct synod_transaction transaction;
	struct synod_condition *conditions;
	struct step *steps[2]; /* then, else */
	size_t counts[2];
	struct synod_operation *operations[2];
	char why[300]; /* empty: all is well */
};

static const char *const branches[] = {"then", "else"};

__attribute__((format(printf, 2, 3))) static bool
wrong(struct script *script, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(script->why, sizeof script->why, format, arguments);
	va_end(arguments);
	return false;
}

/* ---- conditions ---- */

static const struct {
	const char *name;
	enum synod_condition_kind kind;
} numbers[] = {
	{"version", SYNOD_IF_VERSION},   {"created", SYNOD_IF_CREATED},
	{"modified", SYNOD_IF_MODIFIED}, {"owner", SYNOD_IF_OWNER},
	{"children", SYNOD_IF_CHILDREN}, {"children_version", SYNOD_IF_CHILDREN_VERSION},
	{"token", SYNOD_IF_TOKEN},
};

static bool
read_whole(const cJSON *value, uint64_t *number)
{
	if (!cJSON_IsNumber(value) || value->valuedouble < 0 || value->valuedouble > EXACT_MAX)
		return false;
	*number = (uint64_t)value->valuedouble;
	return (double)*number == value->valuedouble;
}

/* 5, "5", "< 5", "> 5", "!= 5" */
static bool
read_relation(const cJSON *value, struct synod_condition *condition)
{
	const char *text = cJSON_GetStringValue(value);
	char *end;

	if (text == NULL)
		return read_whole(value, &condition->number);
	if (text[0] == '<')
		condition->relation = SYNOD_LESS;
	else if (text[0] == '>')
		condition->relation = SYNOD_GREATER;
	else if (text[0] == '!' && text[1] == '=')
		condition->relation = SYNOD_NOT_EQUAL;
	if (condition->relation == SYNOD_LESS || condition->relation == SYNOD_GREATER)
		text++; /* "<=" and ">=" are not supported, and fail below */
	else
		text += condition->relation == SYNOD_NOT_EQUAL ? 2 : strspn(text, "=");
	text += strspn(text, " ");
	if (text[0] < '0' || text[0] > '9' || strlen(text) > 19)
		return false;
	condition->number = strtoull(text, &end, 10);
	return *end == '\0';
}

static bool
read_field(struct script *script, const cJSON *field, struct synod_condition *condition)
{
	if (strcmp(field->string, "exists") == 0 && cJSON_IsBool(field)) {
		condition->kind = SYNOD_IF_EXISTS;
		condition->number = cJSON_IsTrue(field);
		return true;
	}
	if (strcmp(field->string, "data") == 0 && (cJSON_IsString(field) || cJSON_IsNull(field))) {
		condition->kind = SYNOD_IF_DATA;
		condition->data = cJSON_GetStringValue(field);
		condition->size = condition->data != NULL ? strlen(condition->data) : 0;
		return true;
	}
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
		if (strcmp(field->string, numbers[i].name) != 0)
			continue;
		condition->kind = numbers[i].kind;
		return read_relation(field, condition) ||
		       wrong(script,
		             "a condition has a %s that is no number, or a comparison other than "
		             "<, > and !=",
		             field->string);
	}
	return wrong(script, "a condition has the unknown field '%.60s'", field->string);
}

static bool
read_condition(struct script *script, const cJSON *json, bool needs_path,
               struct synod_condition *condition)
{
	unsigned fields = 0;
	const cJSON *field;

	if (!cJSON_IsObject(json))
		return wrong(script, "a condition is no object");
	cJSON_ArrayForEach(field, json)
	{
		if (strcmp(field->string, "path") == 0 && cJSON_IsString(field) &&
		    condition->path == NULL) {
			condition->path = field->valuestring;
			continue;
		}
		if (fields++ > 0)
			return wrong(script, "a condition is about more than one field: make two");
		if (!read_field(script, field, condition))
			return false;
	}
	if (fields == 0)
		return wrong(script, "a condition says nothing");
	return condition->path != NULL || !needs_path || wrong(script, "a condition has no path");
}

static bool
read_conditions(struct script *script, const cJSON *json, bool need_paths,
                struct synod_condition **conditions, size_t *count)
{
	size_t size = (size_t)cJSON_GetArraySize(json);

	*count = 0;
	if (json == NULL)
		return true;
	if (!cJSON_IsArray(json) || size > CONDITIONS_MAX)
		return wrong(script, "if is an array of at most %d conditions", CONDITIONS_MAX);
	*conditions = check_calloc(size + 1, sizeof **conditions);
	for (const cJSON *item = json->child; item != NULL; item = item->next)
		if (!read_condition(script, item, need_paths, &(*conditions)[(*count)++]))
			return false;
	return true;
}

/* ---- operations ---- */

static bool
read_op(const char *word, enum synod_op *op)
{
	static const enum synod_op known[] = {SYNOD_OP_GET,   SYNOD_OP_STAT,   SYNOD_OP_LIST,
	                                      SYNOD_OP_CHECK, SYNOD_OP_CREATE, SYNOD_OP_SET,
	                                      SYNOD_OP_PUT,   SYNOD_OP_DELETE};

	for (size_t i = 0; word != NULL && i < sizeof known / sizeof known[0]; i++) {
		if (strcmp(op_row(known[i])->word, word) != 0)
			continue;
		*op = known[i];
		return true;
	}
	return false;
}

static bool
read_base64(struct step *step, const char *text)
{
	size_t size = text != NULL ? strlen(text) : 0;

	if (text == NULL || step->operation.data != NULL)
		return false;
	step->data = check_malloc(size + 1);
	step->operation.data = step->data;
	return sodium_base642bin(step->data, size + 1, text, size, "\r\n ", &step->operation.size,
	                         NULL, sodium_base64_VARIANT_ORIGINAL) == 0;
}

static bool
read_member(struct script *script, const cJSON *field, struct step *step)
{
	struct synod_operation *operation = &step->operation;
	const char *name = field->string;
	const char *text = cJSON_GetStringValue(field);

	if (strcmp(name, "op") == 0)
		return read_op(text, &operation->op) ||
		       wrong(script, "there is no op '%.60s'", text != NULL ? text : "");
	if (strcmp(name, "path") == 0 && text != NULL) {
		operation->path = text;
	} else if (strcmp(name, "data") == 0 && text != NULL && operation->data == NULL) {
		operation->data = text;
		operation->size = strlen(text);
	} else if (strcmp(name, "data") == 0 && cJSON_IsNull(field)) {
		return true;
	} else if (strcmp(name, "data_base64") == 0) {
		return read_base64(step, text) || wrong(script, "data_base64 is no base64");
	} else if (strcmp(name, "parents") == 0 && cJSON_IsBool(field)) {
		step->write.make_parents = cJSON_IsTrue(field);
	} else if (strcmp(name, "sequential") == 0 && cJSON_IsBool(field)) {
		step->write.sequential = cJSON_IsTrue(field);
	} else if (strcmp(name, "recurse") == 0 && cJSON_IsBool(field)) {
		step->write.recursive = cJSON_IsTrue(field);
	} else if (strcmp(name, "ttl") == 0 && cJSON_IsNumber(field) && field->valuedouble > 0 &&
	           field->valuedouble < 1e12) {
		step->write.kind = SYNOD_TTL;
		step->write.ttl_ms = (uint64_t)(field->valuedouble * 1000);
	} else if (strcmp(name, "if") == 0) {
		return read_conditions(script, field, false, &step->conditions,
		                       &step->write.condition_count);
	} else {
		return wrong(script, "an operation has no such field, or not of this type: '%.60s'",
		             name);
	}
	return true;
}

static bool
read_branch(struct script *script, const cJSON *json, unsigned which)
{
	size_t size = (size_t)cJSON_GetArraySize(json);

	if (json == NULL)
		return true;
	if (!cJSON_IsArray(json) || size > TXN_OPERATIONS_MAX)
		return wrong(script, "%s is an array of at most %d operations", branches[which],
		             TXN_OPERATIONS_MAX);
	script->steps[which] = check_calloc(size + 1, sizeof *script->steps[which]);
	script->operations[which] = check_calloc(size + 1, sizeof *script->operations[which]);
	for (const cJSON *item = json->child; item != NULL; item = item->next) {
		struct step *step = &script->steps[which][script->counts[which]];

		if (!cJSON_IsObject(item))
			return wrong(script, "an operation is no object");
		script->counts[which]++;
		for (const cJSON *field = item->child; field != NULL; field = field->next)
			if (!read_member(script, field, step))
				return false;
		if (step->operation.op == 0 || step->operation.path == NULL)
			return wrong(script, "an operation has no op, or no path");
		step->write.conditions = step->conditions;
		step->operation.write = &step->write;
		script->operations[which][script->counts[which] - 1] = step->operation;
	}
	return true;
}

/* ---- the whole ---- */

/*
 * What is wrong with the members of an object, or NULL.  Of two with one name different programs
 * read different ones.  Each is compared with all before it, while everybody else waits: hence
 * the bound.
 */
static const char *
inspect(const cJSON *json)
{
	const char *why = NULL;
	unsigned count = 0;

	for (const cJSON *item = json->child; item != NULL && why == NULL; item = item->next) {
		if (cJSON_IsObject(json) && ++count > MEMBERS_MAX)
			return "an object has more members than there are names";
		if (cJSON_IsObject(json))
			for (const cJSON *other = json->child; other != item; other = other->next)
				if (strcmp(item->string, other->string) == 0)
					return "an object has two members of one name";
		why = inspect(item);
	}
	return why;
}

static bool
read_script(struct script *script, struct slice body)
{
	char fault[JSON_WHY_SIZE];
	const char *why;
	const cJSON *item;
	size_t count;

	script->json = json_read(body, fault);
	if (script->json == NULL)
		return wrong(script, "%s", fault);
	if (!cJSON_IsObject(script->json))
		return wrong(script, "the body is no JSON object");
	why = inspect(script->json);
	if (why != NULL)
		return wrong(script, "%s", why);
	cJSON_ArrayForEach(item, script->json)
	{
		bool is_read =
			strcmp(item->string, "then") == 0   ? read_branch(script, item, 0)
			: strcmp(item->string, "else") == 0 ? read_branch(script, item, 1)
			: strcmp(item->string, "if") == 0
				? read_conditions(script, item, true, &script->conditions, &count)
				: wrong(script, "there is no member '%.60s'", item->string);

		if (!is_read)
			return false;
		if (strcmp(item->string, "if") == 0)
			script->transaction.condition_count = count;
	}
	script->transaction.conditions = script->conditions;
	script->transaction.then_operations = script->operations[0];
	script->transaction.then_count = script->counts[0];
	script->transaction.else_operations = script->operations[1];
	script->transaction.else_count = script->counts[1];
	return true;
}

static void
script_free(struct script *script)
{
	for (unsigned i = 0; i < 2; i++) {
		for (size_t j = 0; j < script->counts[i]; j++) {
			free(script->steps[i][j].conditions);
			free(script->steps[i][j].data);
		}
		free(script->steps[i]);
		free(script->operations[i]);
	}
	free(script->conditions);
	cJSON_Delete(script->json);
	free(script);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct script *script = exchange->work;
	unsigned which = !result->then_taken;
	struct json_writer document = {0};
	char why[FAILURE_SIZE];

	if (result->error != SYNOD_OK) {
		const char *message = result->message != NULL ? result->message : "";

		snprintf(why, sizeof why, "%s%soperation %d of %s; nothing was changed", message,
		         message[0] != '\0' ? ": " : "", result->failed_index + 1, branches[which]);
		exchange_fail(exchange, result->error,
		              result->failed_index >= 0 ? why : result->message);
		script_free(script);
		return;
	}
	json_open(&document, NULL, '{');
	json_string(&document, "branch", branches[which]);
	json_number(&document, "revision", result->revision);
	json_open(&document, "results", '[');
	for (size_t i = 0; i < result->result_count && i < script->counts[which]; i++)
		json_operation_result(&document, &script->operations[which][i],
		                      &result->results[i]);
	json_close(&document, ']');
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
	script_free(script);
}

void
txn_post(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct script *script = check_calloc(1, sizeof *script);
	struct synod_write_options options = {.call = {.done = on_done, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!read_script(script, buffer_slice(&exchange->body))) {
		exchange_refuse(exchange, 400, script->why, "nothing was changed");
		script_free(script);
		return;
	}
	exchange->work = script;
	if (synod != NULL)
		error = synod_txn(synod, &script->transaction, &options, NULL);
	if (error == SYNOD_OK)
		return;
	exchange_fail(exchange, error, "see docs/http.md for the form of a transaction");
	script_free(script);
}
