/* /v1/rules: lists, sets and removes access rules. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/none_rule.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/access_reader.h"
#include "server/gateway/rest/request_body.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"
#include "shared/protocol/login.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/path.h"

constexpr unsigned ACCESS_TIMEOUT_MS = 5000;

/* ---- listing ---- */

/* The node that holds the rules for one path. */
struct rule_place {
	struct slice path;
	bool is_valid; /* its name is the key of that path */
};

/* Like the namespace, report a node that is no rule as granting nothing. */
static void
write_rule(struct access_reader *reader, const char *parent, const struct synod_node *node,
           void *context)
{
	const struct rule_place *place = context;
	unsigned rights = 0;
	bool is_valid = place->is_valid &&
	                access_parse((struct slice){node->data, node->size}, &rights, NULL);

	(void)parent;
	json_open(&reader->json, NULL, '{');
	json_string_slice(&reader->json, "path", place->path);
	json_string(&reader->json, "subject", node->path);
	access_write_rights(&reader->json, is_valid ? rights : 0);
	json_bool(&reader->json, "malformed", !is_valid);
	json_close(&reader->json, '}');
}

static void
write_place(struct access_reader *reader, const char *parent, const struct synod_node *node,
            void *context)
{
	struct rule_place place = {{node->data != NULL ? node->data : "", node->size}, false};
	char key[PATH_SIZE_MAX + 1];

	(void)context;
	snprintf(key, sizeof key, ACCESS_RULES_PATH "/%s", node->path);
	place.is_valid = access_is_rules_path(slice_of(key), place.path);
	access_reader_each(reader, parent, node->path, write_rule, &place);
}

static void
write_rules(struct access_reader *reader)
{
	json_open(&reader->json, "rules", '[');
	access_reader_each(reader, ACCESS_PATH, "rules", write_place, NULL);
	json_close(&reader->json, ']');
}

void
rules_get(struct exchange *exchange)
{
	access_reader_run(exchange, rules_get, write_rules);
}

/* ---- changes ---- */

/* Respond to a change that has returned ERROR and RESULT, and free that.  WARNING may be NULL. */
static void
respond(struct exchange *exchange, int error, struct synod_result *result, const char *warning)
{
	struct json_writer json = {0};
	char why[FAILURE_SIZE];

	if (error == SYNOD_DENIED) { /* the member's text names the node of the rule */
		snprintf(why, sizeof why, "changing this rule requires the admin permission on %s",
		         request_path(exchange));
		exchange_fail(exchange, error, why);
	} else if (error == SYNOD_NOT_FOUND) {
		exchange_fail(exchange, error, "this subject has no rule at this path");
	} else if (error != SYNOD_OK) {
		exchange_fail(exchange, error, result != NULL ? result->message : NULL);
	} else {
		json_open(&json, NULL, '{');
		json_number(&json, "revision", result->revision);
		if (warning != NULL)
			json_string(&json, "warning", warning);
		json_close(&json, '}');
		exchange_answer_json(exchange, 200, &json);
	}
	synod_result_free(result);
}

/* The administrator of a subtree may not see the users, and gets no warning. */
static bool
is_unknown(struct synod *synod, const char *subject)
{
	static const char *const folders[] = {ACCESS_USERS_PATH, ACCESS_ROLES_PATH};
	char path[sizeof ACCESS_USERS_PATH + ACCESS_NAME_MAX + 1];

	if (!access_name_is_good(slice_of(subject), NULL) || strcmp(subject, LOGIN_USER_DNS) == 0)
		return false;
	for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
		snprintf(path, sizeof path, "%s/%.*s", folders[i], ACCESS_NAME_MAX, subject);
		if (synod_stat(synod, path, NULL, NULL) != SYNOD_NOT_FOUND)
			return false;
	}
	return true;
}

/* Return false after responding with an error, if `none` for SUBJECT would hide nothing. */
static bool
check_none(struct exchange *exchange, struct synod *synod, const char *subject)
{
	const char *path = request_path(exchange), *mistake;
	struct synod_access *access = NULL;
	int error = synod_access(synod, path, subject, ACCESS_TIMEOUT_MS, &access);

	if (error != SYNOD_OK) {
		respond(exchange, error, NULL, NULL);
		return false;
	}
	mistake = none_rule_mistake(access, subject, path,
	                            gateway_level(&exchange->user->client.options));
	synod_access_free(access);
	return !request_refuse_mistake(exchange, mistake);
}

/* Return the rule's subject, or NULL after responding with an error.  Only a rule for the root can
 * lock the administrators out, and the command line checks for that. */
static const char *
read_subject(struct exchange *exchange)
{
	const char *subject = exchange_parameter(exchange, "subject"), *why = "it is missing";
	char text[200];

	if (!request_check_short_path(exchange))
		return NULL;
	if (path_is_root(slice_of(request_path(exchange)))) {
		exchange_refuse(exchange, 400, "the rules for / cannot be changed over HTTP",
		                "use `synod access`, which checks that an administrator remains");
		return NULL;
	}
	if (subject != NULL &&
	    (strcmp(subject, ACCESS_EVERYONE) == 0 || strcmp(subject, ACCESS_ANONYMOUS) == 0 ||
	     access_name_is_good(slice_of(subject), &why)))
		return subject;
	snprintf(text, sizeof text, "invalid subject: %s", why);
	exchange_refuse(exchange, 400, text, "give a user, a role, everyone or anonymous");
	return NULL;
}

static bool
parse_rights(const cJSON *array, unsigned *rights)
{
	*rights = 0;
	if (!cJSON_IsArray(array))
		return false;
	for (const cJSON *item = array->child; item != NULL; item = item->next) {
		unsigned right;

		if (!cJSON_IsString(item) ||
		    !access_parse(slice_of(item->valuestring), &right, NULL))
			return false;
		*rights |= right;
	}
	return true;
}

/* Return false after responding with an error. */
static bool
read_rights(struct exchange *exchange, unsigned *rights)
{
	char why[BODY_WHY_SIZE] =
		"rights: must be an array of read, write, create, delete, lock, watch, history or "
		"admin";
	cJSON *body = request_body_parse(exchange, "rights", why, sizeof why);
	bool is_valid = body != NULL && parse_rights(json_get(body, "rights"), rights);

	cJSON_Delete(body);
	if (!is_valid)
		exchange_fail(exchange, SYNOD_BAD_ARGUMENT, why);
	return is_valid;
}

/* Store in NODE the path of the rule of SUBJECT, or of its parent if that is NULL. */
static const char *
node_of(struct buffer *node, const char *path, const char *subject)
{
	if (subject != NULL)
		access_rule_path(node, slice_of(path), slice_of(subject));
	else
		access_rules_path(node, slice_of(path));
	buffer_append(node, "", 1);
	CHECK(!node->failed);
	return (const char *)node->bytes;
}

/* Set the rule of SUBJECT to RIGHTS, or delete it if that is NULL.  The folder is written first,
 * because its data tells the member whose rule it is. */
static void
change_rule(struct exchange *exchange, struct synod *synod, const char *subject, const char *rights)
{
	static const struct synod_write_options with_parents = {.make_parents = true};
	const char *path = request_path(exchange);
	struct buffer place = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_PUT,
	         .path = node_of(&place, path, NULL),
	         .data = path,
	         .size = strlen(path),
	         .write = &with_parents},
		{.op = rights != NULL ? SYNOD_OP_PUT : SYNOD_OP_DELETE,
	         .path = node_of(&rule, path, subject),
	         .data = rights,
	         .size = rights != NULL ? strlen(rights) : 0},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};
	struct synod_result *result = NULL;
	int error = synod_txn(synod, &transaction, NULL, &result);
	bool warns = error == SYNOD_OK && rights != NULL && is_unknown(synod, subject);

	if (error == SYNOD_OK && rights == NULL) /* this fails while the path has another rule */
		(void)synod_delete(synod, operations[0].path, NULL, NULL);
	buffer_fini(&place);
	buffer_fini(&rule);
	respond(exchange, error, result, warns ? UNKNOWN_SUBJECT_WARNING : NULL);
}

void
rule_put(struct exchange *exchange)
{
	const char *subject = read_subject(exchange);
	char text[ACCESS_TEXT_SIZE];
	struct synod *synod;
	unsigned rights;

	if (subject == NULL || !read_rights(exchange, &rights) ||
	    request_refuse_mistake(exchange, mistake_in_rule(subject, request_path(exchange))))
		return;
	synod = worker_blocking_synod(exchange, WORKER_BLOCKING, rule_put);
	if (synod != NULL && (rights != 0 || check_none(exchange, synod, subject)))
		change_rule(exchange, synod, subject, access_format(rights, text));
}

void
rule_delete(struct exchange *exchange)
{
	const char *subject = read_subject(exchange);
	struct synod *synod =
		subject != NULL ? worker_blocking_synod(exchange, WORKER_BLOCKING, rule_delete)
				: NULL;

	if (synod != NULL)
		change_rule(exchange, synod, subject, NULL);
}
