/* /v1/rules: lists, sets and removes access rules. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "server/gateway/rest/access_reader.h"
#include "server/gateway/rest/request_body.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"
#include "shared/protocol/login.h"
#include "shared/protocol/mistakes.h"
#include "shared/protocol/path.h"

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

/* A member's refusal names the node of the rule, which would not help the user. */
static void
on_changed(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	char why[FAILURE_SIZE];

	if (result->error == SYNOD_DENIED) {
		snprintf(why, sizeof why, "changing this rule requires the admin permission on %s",
		         request_path(exchange));
		exchange_fail(exchange, result->error, why);
	} else if (result->error == SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, "this subject has no rule at this path");
	} else {
		request_on_updated(exchange, result);
	}
}

/* The search for the subject of a rule that has been set. */
struct subject_search {
	struct exchange *exchange;
	uint64_t revision;
	size_t searched; /* of the folders that could have it */
};

static void on_subject(void *context, const struct synod_result *result);

static void
end_search(struct subject_search *search, bool is_unknown)
{
	struct json_writer json = {0};

	json_open(&json, NULL, '{');
	json_number(&json, "revision", search->revision);
	if (is_unknown)
		json_string(&json, "warning", UNKNOWN_SUBJECT_WARNING);
	json_close(&json, '}');
	exchange_answer_json(search->exchange, 200, &json);
	free(search);
}

static void
continue_search(struct subject_search *search)
{
	static const char *const folders[] = {ACCESS_USERS_PATH, ACCESS_ROLES_PATH};
	const struct synod_read_options options = {.call = {.done = on_subject, .context = search}};
	const char *subject = exchange_parameter(search->exchange, "subject");
	struct synod *synod = exchange_synod(search->exchange);
	char path[sizeof ACCESS_USERS_PATH + ACCESS_NAME_MAX + 1];

	if (search->searched == sizeof folders / sizeof folders[0]) {
		end_search(search, true);
		return;
	}
	snprintf(path, sizeof path, "%s/%.*s", folders[search->searched++], ACCESS_NAME_MAX,
	         subject);
	if (synod == NULL || synod_stat(synod, path, &options, NULL) != SYNOD_OK)
		end_search(search, false);
}

/* The administrator of a subtree may not see the users, and gets no warning. */
static void
on_subject(void *context, const struct synod_result *result)
{
	if (result->error == SYNOD_NOT_FOUND)
		continue_search(context);
	else
		end_search(context, false);
}

static void
on_put(void *context, const struct synod_result *result)
{
	const char *subject = exchange_parameter(context, "subject");
	struct subject_search *search;

	if (result->error != SYNOD_OK || !access_name_is_good(slice_of(subject), NULL) ||
	    strcmp(subject, LOGIN_USER_DNS) == 0) {
		on_changed(context, result);
		return;
	}
	search = check_malloc(sizeof *search);
	*search = (struct subject_search){.exchange = context, .revision = result->revision};
	continue_search(search);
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
		"rights: must be an array of read, write, create, delete, lock, watch or admin";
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

static int
put_rule(struct exchange *exchange, const char *subject, const char *rights)
{
	static const struct synod_write_options with_parents = {.make_parents = true};
	const struct synod_write_options options = {.call = {.done = on_put, .context = exchange}};
	const char *path = request_path(exchange);
	struct buffer place = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_PUT,
	         .path = node_of(&place, path, NULL),
	         .data = path,
	         .size = strlen(path),
	         .write = &with_parents},
		{.op = SYNOD_OP_PUT,
	         .path = node_of(&rule, path, subject),
	         .data = rights,
	         .size = strlen(rights)},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};
	struct synod *synod = exchange_synod(exchange);
	int error =
		synod != NULL ? synod_txn(synod, &transaction, &options, NULL) : SYNOD_NO_MEMORY;

	buffer_fini(&place);
	buffer_fini(&rule);
	return error;
}

void
rule_put(struct exchange *exchange)
{
	const char *subject = read_subject(exchange);
	char text[ACCESS_TEXT_SIZE];
	unsigned rights;
	int error;

	if (subject == NULL || !read_rights(exchange, &rights) ||
	    request_refuse_mistake(exchange, mistake_in_rule(subject, request_path(exchange))))
		return;
	error = put_rule(exchange, subject, access_format(rights, text));
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

void
rule_delete(struct exchange *exchange)
{
	const struct synod_write_options options = {
		.call = {.done = on_changed, .context = exchange}};
	const char *subject = read_subject(exchange);
	struct synod *synod = exchange_synod(exchange);
	struct buffer rule = BUFFER_EMPTY;
	int error = SYNOD_NO_MEMORY;

	if (subject == NULL)
		return;
	if (synod != NULL)
		error = synod_delete(synod, node_of(&rule, request_path(exchange), subject),
		                     &options, NULL);
	buffer_fini(&rule);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
