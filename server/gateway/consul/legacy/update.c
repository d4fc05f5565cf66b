/* Loads, stores and removes service records and their agent entries. */
#include "server/gateway/consul/legacy/update.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/record.h"
#include "server/gateway/consul_format/values.h"
#include "server/gateway/http/json.h"
#include "server/gateway/http/lease_grant.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/legacy_limits.h"
#include "shared/protocol/protocol.h"

struct service_update *
service_update_new(struct exchange *exchange, const char *node)
{
	struct service_update *update = check_calloc(1, sizeof *update);

	update->exchange = exchange;
	snprintf(update->node, sizeof update->node, "%s",
	         node != NULL ? node : exchange->user->client.options.name);
	return update;
}

void
service_update_free(struct service_update *update)
{
	cJSON_Delete(update->record);
	cJSON_Delete(update->old);
	cJSON_Delete(update->json);
	free(update);
}

void
service_update_respond(struct service_update *update)
{
	struct exchange *exchange = update->exchange;
	const char *body = update->responds_true ? "true" : "";

	service_update_free(update);
	exchange_answer(exchange, 200, body[0] != '\0' ? "application/json" : NULL, slice_of(body));
}

static void
fail(struct service_update *update, int error, const char *reason)
{
	exchange_fail(update->exchange, error, reason);
	service_update_free(update);
}

static uint64_t
number_of(const cJSON *record, const char *field)
{
	return consul_stored_number(json_get(legacy_consul_fields(record), field));
}

static uint64_t
ttl_of(const cJSON *record)
{
	return number_of(record, "ttl_ms");
}

uint64_t
legacy_retention_ms(const cJSON *record)
{
	uint64_t forget_ms = number_of(record, "forget_ms");

	return forget_ms > 0 ? forget_ms : NODE_TTL_LEGACY_MAX_MS;
}

/* ---- permissions ---- */

/* Return the client handle with which to access the agent entry. */
static struct synod *
entry_synod(struct service_update *update)
{
	struct user_context *user = update->exchange->user;

	return update->is_delegated ? user_context_privileged_synod(user)
	                            : user_context_synod(user);
}

/* Return true if the gateway should repeat, as itself, the step that failed with ERROR. */
static bool
delegate(struct service_update *update, int error)
{
	if (error != SYNOD_DENIED || update->is_delegated ||
	    user_context_is_anonymous(update->exchange->user))
		return false;
	update->is_delegated = true;
	return true;
}

static void
on_authorized(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(update, result->error, result->message);
	else
		update->next(update);
}

/* Continue only if the user may read the record that the agent entry describes. */
static void
authorize(struct service_update *update)
{
	struct synod_read_options options = {.call = {.done = on_authorized, .context = update}};
	char path[CONSUL_PATH_SIZE];
	int error;

	legacy_record_path(update->old, path);
	error = synod_stat(update->exchange->user->client.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

/* ---- loading ---- */

static void read_entry(struct service_update *update);
static void list_checks(struct service_update *update);

static void
on_loaded(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (delegate(update, result->error)) {
		read_entry(update);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(update, result->error, result->message);
		return;
	}
	if (result->error == SYNOD_OK && result->node.data != NULL)
		update->old = cJSON_ParseWithLength(result->node.data, result->node.size);
	update->modified_ms = result->node.stat.modified_ms;
	if (update->old != NULL)
		update->lease = strtoull(legacy_field(update->old, "lease"), NULL, 10);
	if (update->old != NULL && update->is_delegated)
		authorize(update);
	else
		update->next(update);
}

static void
read_entry(struct service_update *update)
{
	struct synod *synod = entry_synod(update);
	struct synod_read_options options = {.call = {.done = on_loaded, .context = update},
	                                     .with_stat = true};
	int error = synod != NULL ? synod_get(synod, update->agent_path, &options, NULL)
	                          : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

/* Build the agent entry's path, percent-encoding '/', '%' and control characters in ID. */
bool
legacy_entry_path(const char *node, const char *id, char path[CONSUL_PATH_SIZE])
{
	char name[SHORT_PATH_COMPONENT_MAX + 4];
	size_t size = 0;

	for (const char *c = id; *c != '\0' && size < SHORT_PATH_COMPONENT_MAX; c++) {
		if (*c == '/' || *c == '%' || (uint8_t)*c < ' ' || *c == 0x7f)
			size += (size_t)snprintf(name + size, 4, "%%%02x", (uint8_t)*c);
		else
			name[size++] = *c;
	}
	name[size] = '\0';
	snprintf(path, CONSUL_PATH_SIZE, "%s/%.300s/id:%s", AGENTS_PATH, node, name);
	return path_check_short(slice_of(path), NULL) == SYNOD_OK;
}

void
service_update_load(struct service_update *update, const char *id,
                    void (*next)(struct service_update *update))
{
	update->next = next;
	if (!legacy_entry_path(update->node, id, update->agent_path)) {
		consul_respond_error(update->exchange, 400,
		                     "invalid ID '%.100s': too long, or not valid UTF-8", id);
		service_update_free(update);
		return;
	}
	read_entry(update);
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (delegate(update, result->error)) {
		list_checks(update);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(update, result->error, result->message);
		return;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];
		cJSON *record = cJSON_ParseWithLength(child->data, child->size);

		if (strcmp(legacy_field(record, "check_id"), update->check) == 0) {
			char id[SHORT_PATH_COMPONENT_MAX + 1];

			snprintf(id, sizeof id, "%s", legacy_field(record, "id"));
			cJSON_Delete(record);
			service_update_load(update, id, update->next);
			return;
		}
		cJSON_Delete(record);
	}
	update->next(update);
}

/* Search all of the node's agent entries for a custom check ID. */
static void
list_checks(struct service_update *update)
{
	struct synod_read_options options = {.call = {.done = on_listed, .context = update},
	                                     .with_data = true};
	struct synod *synod = entry_synod(update);
	char path[CONSUL_PATH_SIZE];
	int error = SYNOD_NO_MEMORY;

	snprintf(path, sizeof path, "%s/%s", AGENTS_PATH, update->node);
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

static void
on_default_check_loaded(struct service_update *update)
{
	update->next = update->next_after_check;
	if (update->old != NULL &&
	    strcmp(legacy_field(update->old, "check_id"), update->check) == 0) {
		update->next(update);
		return;
	}
	cJSON_Delete(update->old);
	update->old = NULL;
	list_checks(update);
}

void
service_update_load_check(struct service_update *update, const char *check,
                          void (*next)(struct service_update *update))
{
	update->check = check;
	update->next = update->next_after_check = next;
	if (strncmp(check, "service:", 8) == 0)
		service_update_load(update, check + 8, on_default_check_loaded);
	else
		list_checks(update);
}

/* ---- storing ---- */

static void write_record(struct service_update *update);

static bool is_withdrawal(const struct service_update *update);
static void withdraw(struct service_update *update);

static void
on_granted(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if ((result->error == SYNOD_NO_SPACE || result->error == SYNOD_LIMIT) &&
	    is_withdrawal(update)) {
		withdraw(update);
		return;
	}
	if (result->error != SYNOD_OK) {
		fail(update, result->error, result->message);
		return;
	}
	update->lease = result->id;
	write_record(update);
}

static void
grant(struct service_update *update)
{
	struct synod_call call = {.done = on_granted, .context = update};
	int error = exchange_grant_lease(update->exchange, ttl_of(update->record), NULL, &call);

	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

static struct synod_write_options
entry_options(const struct service_update *update)
{
	return (struct synod_write_options){.make_parents = true,
	                                    .kind = SYNOD_TTL,
	                                    .ttl_ms = legacy_retention_ms(update->record)};
}

static void write_entry(struct service_update *update);

static void
on_rolled_back(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	(void)result;
	fail(update, update->failure.error, update->failure.why);
}

/* Delete the new record: without an agent entry, no Consul request could deregister it. */
static void
roll_back(struct service_update *update, const struct synod_result *cause)
{
	struct synod_write_options options = {.call = {.done = on_rolled_back, .context = update}};
	char path[CONSUL_PATH_SIZE];

	failure_set(&update->failure, cause->error, cause->message);
	legacy_record_path(update->record, path);
	if (synod_delete(update->exchange->user->client.synod, path, &options, NULL) != SYNOD_OK)
		on_rolled_back(update, cause);
}

static void
on_entry_stored(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (delegate(update, result->error))
		write_entry(update);
	else if (update->old == NULL &&
	         (result->error == SYNOD_QUOTA || result->error == SYNOD_NO_SPACE))
		roll_back(update, result);
	else if (result->error != SYNOD_OK)
		fail(update, result->error, result->message);
	else
		service_update_respond(update);
}

/* The user has written the record: if this step fails, the client's next attempt repeats both. */
static void
write_entry(struct service_update *update)
{
	struct synod *synod = entry_synod(update);
	struct synod_write_options options = entry_options(update);
	char *text = cJSON_PrintUnformatted(update->record);
	int error = SYNOD_NO_MEMORY;

	options.call = (struct synod_call){.done = on_entry_stored, .context = update};
	if (synod != NULL && text != NULL)
		error = synod_put(synod, update->agent_path, text, strlen(text), &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

/* Return true if the update takes a registered instance out of service. */
static bool
is_withdrawal(const struct service_update *update)
{
	const char *state = consul_json_string(update->record, "state");

	return strcmp(legacy_field(update->old, "service"),
	              legacy_field(update->record, "service")) == 0 &&
	       (strcmp(state, "critical") == 0 || strcmp(state, "draining") == 0);
}

static void
on_withdrawn(void *context, const struct synod_result *result)
{
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND)
		write_entry(context);
	else
		fail(context, result->error, result->message);
}

/* A full disk or quota must not keep a failed instance in service.  Change only the data of its
 * record, if that still exists, which needs no new lease or node. */
static void
withdraw(struct service_update *update)
{
	struct synod_write_options options = {.call = {.done = on_withdrawn, .context = update}};
	char path[CONSUL_PATH_SIZE];
	char *text = cJSON_PrintUnformatted(update->record);
	int error = SYNOD_NO_MEMORY;

	legacy_record_path(update->record, path);
	if (text != NULL)
		error = synod_set(update->exchange->user->client.synod, path, text, strlen(text),
		                  &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

static void
on_stored(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (result->error == SYNOD_NO_LEASE)
		grant(update);
	else if ((result->error == SYNOD_NO_SPACE || result->error == SYNOD_QUOTA) &&
	         is_withdrawal(update))
		withdraw(update);
	else if (delegate(update, result->error))
		write_record(update);
	else if (result->error != SYNOD_OK)
		fail(update, result->error, result->message);
	else if (update->is_delegated)
		write_entry(update);
	else
		service_update_respond(update);
}

/* Write the record, and create the service node if it does not exist. */
static void
write_record(struct service_update *update)
{
	struct synod *synod = update->exchange->user->client.synod;
	uint64_t ttl_ms = ttl_of(update->record);
	char path[CONSUL_PATH_SIZE], service[CONSUL_PATH_SIZE], lease[24] = "";
	struct synod_write_options service_options = {.make_parents = true, .kind = SYNOD_SERVICE};
	struct synod_write_options record_options = {.kind = ttl_ms > 0 ? SYNOD_LEASED
	                                                                : SYNOD_PERSISTENT,
	                                             .lease = ttl_ms > 0 ? update->lease : 0};
	struct synod_write_options agent_options = entry_options(update);
	struct synod_condition condition = {.kind = SYNOD_IF_EXISTS, .path = service, .number = 0};
	struct synod_operation operations[3];
	struct synod_transaction transaction = {.conditions = &condition,
	                                        .condition_count = 1,
	                                        .then_operations = operations,
	                                        .then_count = update->is_delegated ? 2 : 3,
	                                        .else_operations = operations + 1,
	                                        .else_count = update->is_delegated ? 1 : 2};
	struct synod_write_options options = {.call = {.done = on_stored, .context = update}};
	char *text;
	int error;

	snprintf(lease, sizeof lease, "%" PRIu64, update->lease);
	legacy_set_field(update->record, "lease", ttl_ms > 0 ? lease : NULL);
	text = json_to_text(update->record);
	if (strlen(text) > RECORD_SIZE_MAX) {
		cJSON_free(text);
		fail(update, SYNOD_TOO_LARGE,
		     "the service definition, including its tags and Meta, is larger than 64 KiB");
		return;
	}
	legacy_record_path(update->record, path);
	snprintf(service, sizeof service, SERVICES_PATH "/%s",
	         legacy_field(update->record, "service"));
	operations[0] = (struct synod_operation){
		.op = SYNOD_OP_CREATE, .path = service, .write = &service_options};
	operations[1] = (struct synod_operation){.op = SYNOD_OP_PUT,
	                                         .path = path,
	                                         .data = text,
	                                         .size = strlen(text),
	                                         .write = &record_options};
	operations[2] = (struct synod_operation){.op = SYNOD_OP_PUT,
	                                         .path = update->agent_path,
	                                         .data = text,
	                                         .size = strlen(text),
	                                         .write = &agent_options};
	error = synod_txn(synod, &transaction, &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

static void
write_or_grant(struct service_update *update)
{
	if (ttl_of(update->record) > 0 && update->lease == 0)
		grant(update);
	else
		write_record(update);
}

static void
on_old_record_deleted(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(update, result->error, result->message);
	else
		write_or_grant(update);
}

/* The old record is deleted first if its path changes, or if it changes from leased to
 * persistent. */
void
service_update_store(struct service_update *update)
{
	struct synod_write_options options = {
		.call = {.done = on_old_record_deleted, .context = update}};
	uint64_t ttl_ms = ttl_of(update->record), old_ttl_ms = ttl_of(update->old);
	char path[CONSUL_PATH_SIZE], old[CONSUL_PATH_SIZE] = "";
	int error;

	legacy_record_path(update->record, path);
	if (update->old != NULL)
		legacy_record_path(update->old, old);
	if (ttl_ms != old_ttl_ms)
		update->lease = 0;
	if (old[0] == '\0' || (strcmp(path, old) == 0 && (old_ttl_ms == 0 || ttl_ms > 0))) {
		write_or_grant(update);
		return;
	}
	error = synod_delete(update->exchange->user->client.synod, old, &options, NULL);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

/* A service that registers again with the same TTL check keeps its status. */
static void
keep_status(struct service_update *update)
{
	const cJSON *fields = legacy_consul_fields(update->record);
	const cJSON *old = legacy_consul_fields(update->old);
	const char *status = consul_json_string(old, "status");

	if (!cJSON_HasObjectItem(fields, "ttl_ms") || !cJSON_HasObjectItem(old, "ttl_ms") ||
	    strcmp(consul_json_string(fields, "check_id"), consul_json_string(old, "check_id")) !=
	            0)
		return;
	legacy_set_field(update->record, "status", status);
	legacy_set_field(update->record, "output", consul_json_string(old, "output"));
	legacy_update_state(update->record);
}

void
service_update_register(struct service_update *update)
{
	keep_status(update);
	service_update_store(update);
}

/* ---- removing ---- */

static void remove_entry(struct service_update *update);

static void
on_entry_removed(void *context, const struct synod_result *result)
{
	struct service_update *update = context;

	if (delegate(update, result->error))
		remove_entry(update);
	else if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(update, result->error, result->message);
	else
		service_update_respond(update);
}

/* The record is deleted.  If this step fails, the client's retry removes the agent entry. */
static void
remove_entry(struct service_update *update)
{
	struct synod *synod = entry_synod(update);
	struct synod_write_options options = {
		.call = {.done = on_entry_removed, .context = update}};
	int error = synod != NULL ? synod_delete(synod, update->agent_path, &options, NULL)
	                          : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		fail(update, error, NULL);
}

static void
on_record_removed(void *context, const struct synod_result *result)
{
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND)
		remove_entry(context);
	else
		fail(context, result->error, result->message);
}

void
service_update_remove(struct service_update *update)
{
	struct synod_write_options options = {
		.call = {.done = on_record_removed, .context = update}};
	char path[CONSUL_PATH_SIZE];
	int error;

	legacy_record_path(update->old, path);
	error = synod_delete(update->exchange->user->client.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(update, error, NULL);
}
