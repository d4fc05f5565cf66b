/* The steps of tasks. */
#include "server/gateway/consul/task.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define RECORD_SIZE_MAX (64u << 10) /* larger ones are not read (discovery.h) */

struct task *
task_new(struct exchange *exchange, const char *node)
{
	struct task *task = check_calloc(1, sizeof *task);

	task->exchange = exchange;
	snprintf(task->node, sizeof task->node, "%s", node);
	return task;
}

void
task_free(struct task *task)
{
	cJSON_Delete(task->record);
	cJSON_Delete(task->old);
	cJSON_Delete(task->json);
	free(task);
}

void
task_answer(struct task *task)
{
	struct exchange *exchange = task->exchange;
	const char *body = task->answers_truth ? "true" : "";

	task_free(task);
	exchange_answer(exchange, 200, body[0] != '\0' ? "application/json" : NULL, slice_of(body));
}

static void
fail(struct task *task, int error, const char *why)
{
	exchange_fail(task->exchange, error, why);
	task_free(task);
}

static const char *
own_text(const cJSON *record, const char *field)
{
	return offer_text(cJSON_GetObjectItemCaseSensitive(record, "consul"), field);
}

static uint64_t
number_of(const cJSON *record, const char *field)
{
	const cJSON *number = cJSON_GetObjectItemCaseSensitive(
		cJSON_GetObjectItemCaseSensitive(record, "consul"), field);

	return cJSON_IsNumber(number) ? (uint64_t)number->valuedouble : 0;
}

static uint64_t
ttl_of(const cJSON *record)
{
	return number_of(record, "ttl_ms");
}

uint64_t
task_forget_ms(const cJSON *record)
{
	uint64_t forget_ms = number_of(record, "forget_ms");

	return forget_ms > 0 ? forget_ms : NODE_TTL_MAX_MS;
}

static void
record_path(const cJSON *record, char path[PLACE_SIZE])
{
	snprintf(path, PLACE_SIZE, "/services/%s/%s", own_text(record, "service"),
	         own_text(record, "instance"));
}

/* ---- permissions ---- */

/* The handle for the registration. */
static struct synod *
entry_synod(struct task *task)
{
	struct door *door = task->exchange->door;

	return task->is_delegated ? door_own_synod(door) : gate_synod(&door->gate);
}

/* Return true if the step that has ended with ERROR is to be repeated by the gateway as itself. */
static bool
delegate(struct task *task, int error)
{
	if (error != SYNOD_DENIED || task->is_delegated || wing_is_for_nobody(task->exchange->door))
		return false;
	task->is_delegated = true;
	return true;
}

static void
on_authorized(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(task, result->error, result->message);
	else
		task->next(task);
}

/* Go on only if the user may read the record that the registration is about. */
static void
authorize(struct task *task)
{
	struct synod_read_options options = {.call = {.done = on_authorized, .context = task}};
	char path[PLACE_SIZE];
	int error;

	record_path(task->old, path);
	error = synod_stat(task->exchange->door->gate.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

/* ---- finding ---- */

static void read_entry(struct task *task);
static void list_checks(struct task *task);

static void
on_found(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (delegate(task, result->error)) {
		read_entry(task);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(task, result->error, result->message);
		return;
	}
	if (result->error == SYNOD_OK && result->node.data != NULL)
		task->old = cJSON_ParseWithLength(result->node.data, result->node.size);
	task->modified_ms = result->node.stat.modified_ms;
	if (task->old != NULL)
		task->lease = strtoull(own_text(task->old, "lease"), NULL, 10);
	if (task->old != NULL && task->is_delegated)
		authorize(task);
	else
		task->next(task);
}

static void
read_entry(struct task *task)
{
	struct synod *synod = entry_synod(task);
	struct synod_read_options options = {.call = {.done = on_found, .context = task},
	                                     .with_stat = true};
	int error = synod != NULL ? synod_get(synod, task->entry, &options, NULL) : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

/* A name of a node for any text: '/' and '%' are escaped, and what is no character. */
static bool
entry_path(struct task *task, const char *id)
{
	char name[PATH_COMPONENT_MAX + 4];
	size_t size = 0;

	for (const char *c = id; *c != '\0' && size < PATH_COMPONENT_MAX; c++) {
		if (*c == '/' || *c == '%' || (uint8_t)*c < ' ' || *c == 0x7f)
			size += (size_t)snprintf(name + size, 4, "%%%02x", (uint8_t)*c);
		else
			name[size++] = *c;
	}
	name[size] = '\0';
	snprintf(task->entry, sizeof task->entry, "%s/%s/id:%s", AGENTS_PLACE, task->node, name);
	return path_check(slice_of(task->entry), NULL) == SYNOD_OK;
}

void
task_find(struct task *task, const char *id, void (*next)(struct task *task))
{
	task->next = next;
	if (!entry_path(task, id)) {
		consul_refuse(task->exchange, 400, "the ID '%.100s' is too long, or no text", id);
		task_free(task);
		return;
	}
	read_entry(task);
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (delegate(task, result->error)) {
		list_checks(task);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(task, result->error, result->message);
		return;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];
		cJSON *record = cJSON_ParseWithLength(child->data, child->size);

		if (strcmp(own_text(record, "check_id"), task->check) == 0) {
			char id[PATH_COMPONENT_MAX + 1];

			snprintf(id, sizeof id, "%s", own_text(record, "id"));
			cJSON_Delete(record);
			task_find(task, id, task->next);
			return;
		}
		cJSON_Delete(record);
	}
	task->next(task);
}

/* Names of their own are looked for in all registrations of the agent. */
static void
list_checks(struct task *task)
{
	struct synod_read_options options = {.call = {.done = on_listed, .context = task},
	                                     .with_data = true};
	struct synod *synod = entry_synod(task);
	char path[PLACE_SIZE];
	int error = SYNOD_NO_MEMORY;

	snprintf(path, sizeof path, "%s/%s", AGENTS_PLACE, task->node);
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

static void
go_on_or_list(struct task *task)
{
	task->next = task->next_of_check;
	if (task->old != NULL && strcmp(own_text(task->old, "check_id"), task->check) == 0) {
		task->next(task);
		return;
	}
	cJSON_Delete(task->old);
	task->old = NULL;
	list_checks(task);
}

void
task_find_check(struct task *task, const char *check, void (*next)(struct task *task))
{
	task->check = check;
	task->next = task->next_of_check = next;
	if (strncmp(check, "service:", 8) == 0)
		task_find(task, check + 8, go_on_or_list);
	else
		list_checks(task);
}

/* ---- storing ---- */

static void write_record(struct task *task);

static bool is_withdrawal(const struct task *task);
static void withdraw(struct task *task);

static void
on_granted(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if ((result->error == SYNOD_NO_SPACE || result->error == SYNOD_LIMIT) &&
	    is_withdrawal(task)) {
		withdraw(task);
		return;
	}
	if (result->error != SYNOD_OK) {
		fail(task, result->error, result->message);
		return;
	}
	task->lease = result->id;
	write_record(task);
}

static void
grant(struct task *task)
{
	struct synod_call call = {.done = on_granted, .context = task};
	int error = synod_lease_grant(task->exchange->door->gate.synod, ttl_of(task->record), &call,
	                              NULL);

	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

static struct synod_write_options
entry_options(const struct task *task)
{
	return (struct synod_write_options){
		.make_parents = true, .kind = SYNOD_TTL, .ttl_ms = task_forget_ms(task->record)};
}

static void write_entry(struct task *task);

static void
on_taken_back(void *context, const struct synod_result *result)
{
	struct task *task = context;

	(void)result;
	fail(task, task->failure.error, task->failure.why);
}

/* Without a registration, no request of Consul's API could remove the new record. */
static void
take_back(struct task *task, const struct synod_result *refusal)
{
	struct synod_write_options options = {.call = {.done = on_taken_back, .context = task}};
	char path[PLACE_SIZE];

	failure_set(&task->failure, refusal->error, refusal->message);
	record_path(task->record, path);
	if (synod_delete(task->exchange->door->gate.synod, path, &options, NULL) != SYNOD_OK)
		on_taken_back(task, refusal);
}

static void
on_entry_stored(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (delegate(task, result->error))
		write_entry(task);
	else if (task->old == NULL &&
	         (result->error == SYNOD_QUOTA || result->error == SYNOD_NO_SPACE))
		take_back(task, result);
	else if (result->error != SYNOD_OK)
		fail(task, result->error, result->message);
	else
		task_answer(task);
}

/* The user has written the record: if this step fails, the client's next attempt repeats both. */
static void
write_entry(struct task *task)
{
	struct synod *synod = entry_synod(task);
	struct synod_write_options options = entry_options(task);
	char *text = cJSON_PrintUnformatted(task->record);
	int error = SYNOD_NO_MEMORY;

	options.call = (struct synod_call){.done = on_entry_stored, .context = task};
	if (synod != NULL && text != NULL)
		error = synod_put(synod, task->entry, text, strlen(text), &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

/* Does the task take a registered instance out of service? */
static bool
is_withdrawal(const struct task *task)
{
	const char *state = offer_text(task->record, "state");

	return strcmp(own_text(task->old, "service"), own_text(task->record, "service")) == 0 &&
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

/* There is no room for a new lease or record, which must not keep the instance in service: change
 * only the data of its record, if that still exists. */
static void
withdraw(struct task *task)
{
	struct synod_write_options options = {.call = {.done = on_withdrawn, .context = task}};
	char path[PLACE_SIZE];
	char *text = cJSON_PrintUnformatted(task->record);
	int error = SYNOD_NO_MEMORY;

	record_path(task->record, path);
	if (text != NULL)
		error = synod_set(task->exchange->door->gate.synod, path, text, strlen(text),
		                  &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

static void
on_stored(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (result->error == SYNOD_NO_LEASE)
		grant(task);
	else if ((result->error == SYNOD_NO_SPACE || result->error == SYNOD_QUOTA) &&
	         is_withdrawal(task))
		withdraw(task);
	else if (delegate(task, result->error))
		write_record(task);
	else if (result->error != SYNOD_OK)
		fail(task, result->error, result->message);
	else if (task->is_delegated)
		write_entry(task);
	else
		task_answer(task);
}

/* The service is made with the first record of it. */
static void
write_record(struct task *task)
{
	struct synod *synod = task->exchange->door->gate.synod;
	uint64_t ttl_ms = ttl_of(task->record);
	char path[PLACE_SIZE], service[PLACE_SIZE], lease[24] = "";
	struct synod_write_options making = {.make_parents = true, .kind = SYNOD_SERVICE};
	struct synod_write_options placing = {.kind = ttl_ms > 0 ? SYNOD_LEASED : SYNOD_PERSISTENT,
	                                      .lease = ttl_ms > 0 ? task->lease : 0};
	struct synod_write_options noting = entry_options(task);
	struct synod_condition condition = {.kind = SYNOD_IF_EXISTS, .path = service, .number = 0};
	struct synod_operation operations[3];
	struct synod_transaction transaction = {.conditions = &condition,
	                                        .condition_count = 1,
	                                        .then_operations = operations,
	                                        .then_count = task->is_delegated ? 2 : 3,
	                                        .else_operations = operations + 1,
	                                        .else_count = task->is_delegated ? 1 : 2};
	struct synod_write_options options = {.call = {.done = on_stored, .context = task}};
	char *text;
	int error;

	snprintf(lease, sizeof lease, "%" PRIu64, task->lease);
	offer_set(task->record, "lease", ttl_ms > 0 ? lease : NULL);
	text = cJSON_PrintUnformatted(task->record);
	CHECK(text != NULL);
	if (strlen(text) > RECORD_SIZE_MAX) {
		cJSON_free(text);
		fail(task, SYNOD_TOO_LARGE, "a service has at most 64 KiB of tags and Meta");
		return;
	}
	record_path(task->record, path);
	snprintf(service, sizeof service, "/services/%s", own_text(task->record, "service"));
	operations[0] =
		(struct synod_operation){.op = SYNOD_OP_CREATE, .path = service, .write = &making};
	operations[1] = (struct synod_operation){.op = SYNOD_OP_PUT,
	                                         .path = path,
	                                         .data = text,
	                                         .size = strlen(text),
	                                         .write = &placing};
	operations[2] = (struct synod_operation){.op = SYNOD_OP_PUT,
	                                         .path = task->entry,
	                                         .data = text,
	                                         .size = strlen(text),
	                                         .write = &noting};
	error = synod_txn(synod, &transaction, &options, NULL);
	cJSON_free(text);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

static void
write_or_grant(struct task *task)
{
	if (ttl_of(task->record) > 0 && task->lease == 0)
		grant(task);
	else
		write_record(task);
}

static void
on_cleared(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(task, result->error, result->message);
	else
		write_or_grant(task);
}

/* A record that is elsewhere now, or that was to go with a lease and is to stay, goes before. */
void
task_store(struct task *task)
{
	struct synod_write_options options = {.call = {.done = on_cleared, .context = task}};
	uint64_t ttl_ms = ttl_of(task->record), old_ttl_ms = ttl_of(task->old);
	char path[PLACE_SIZE], old[PLACE_SIZE] = "";
	int error;

	record_path(task->record, path);
	if (task->old != NULL)
		record_path(task->old, old);
	if (ttl_ms != old_ttl_ms)
		task->lease = 0;
	if (old[0] == '\0' || (strcmp(path, old) == 0 && (old_ttl_ms == 0 || ttl_ms > 0))) {
		write_or_grant(task);
		return;
	}
	error = synod_delete(task->exchange->door->gate.synod, old, &options, NULL);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}

/* ---- removing ---- */

static void remove_entry(struct task *task);

static void
on_entry_removed(void *context, const struct synod_result *result)
{
	struct task *task = context;

	if (delegate(task, result->error))
		remove_entry(task);
	else if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		fail(task, result->error, result->message);
	else
		task_answer(task);
}

/* The record is gone: if this step fails, the client's next attempt finds the rest. */
static void
remove_entry(struct task *task)
{
	struct synod *synod = entry_synod(task);
	struct synod_write_options options = {.call = {.done = on_entry_removed, .context = task}};
	int error =
		synod != NULL ? synod_delete(synod, task->entry, &options, NULL) : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		fail(task, error, NULL);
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
task_remove(struct task *task)
{
	struct synod_write_options options = {.call = {.done = on_record_removed, .context = task}};
	char path[PLACE_SIZE];
	int error;

	record_path(task->old, path);
	error = synod_delete(task->exchange->door->gate.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(task, error, NULL);
}
