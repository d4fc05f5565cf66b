/* /v1/agent and registering in /v1/catalog: what programs say of their services. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/gateway/consul/task.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"

#define NOTE_SIZE_MAX                                                                              \
	4096 /* of a check's output, as in Consul, and of a reason for maintenance                 \
	      */

/* ---- who and where ---- */

/* The host of ADDRESS; "" if nobody else can reach it. */
static void
host_of(const char *address, char host[ADDRESS_HOST_MAX + 1])
{
	struct address parts;

	host[0] = '\0';
	if (address_parse(address, &parts) == SYNOD_OK && !naming_host_is_any(address) &&
	    !naming_host_is_loopback(address))
		snprintf(host, ADDRESS_HOST_MAX + 1, "%s", parts.host);
}

static void
own_address(const struct exchange *exchange, char host[ADDRESS_HOST_MAX + 1])
{
	host_of(exchange->door->gate.options.member, host);
	if (host[0] == '\0')
		strcpy(host, "127.0.0.1");
}

/* Where the caller is; on this machine it is where the member is. */
static void
caller_address(const struct exchange *exchange, char host[ADDRESS_HOST_MAX + 1])
{
	struct visitor *visitor = exchange->visitor;
	char address[300] = "";

	if (visitor != NULL)
		visitor->stream->ops->peer_address(visitor->stream, address, sizeof address);
	host_of(address, host);
	if (host[0] == '\0')
		own_address(exchange, host);
}

static const char *
own_name(const struct exchange *exchange)
{
	return exchange->door->gate.options.name;
}

/* ---- registering ---- */

/* Registered again, a service goes on with what was last said of it. */
static void
keep_status(struct task *task)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(task->record, "consul");
	const cJSON *old = cJSON_GetObjectItemCaseSensitive(task->old, "consul");
	const char *status = offer_text(old, "status");

	if (!cJSON_HasObjectItem(own, "ttl_ms") || !cJSON_HasObjectItem(old, "ttl_ms") ||
	    strcmp(offer_text(own, "check_id"), offer_text(old, "check_id")) != 0)
		return;
	offer_set(task->record, "status", status);
	offer_set(task->record, "output", offer_text(old, "output"));
	offer_judge(task->record);
}

static void
store_registration(struct task *task)
{
	keep_status(task);
	task_store(task);
}

/* SERVICE is a part of task->json, or all of it. */
static void
register_service(struct task *task, const cJSON *service, const char *node_address,
                 const char *address)
{
	char why[400] = "";

	task->record = offer_make(service, task->node, node_address, address, why);
	if (task->record != NULL) {
		task_find(
			task,
			offer_text(cJSON_GetObjectItemCaseSensitive(task->record, "consul"), "id"),
			store_registration);
		return;
	}
	consul_refuse(task->exchange, 400, "%s", why);
	task_free(task);
}

void
consul_register(struct exchange *exchange)
{
	char address[ADDRESS_HOST_MAX + 1], own[ADDRESS_HOST_MAX + 1];
	cJSON *json = consul_body(exchange);
	struct task *task;

	if (json == NULL)
		return;
	caller_address(exchange, address);
	own_address(exchange, own);
	task = task_new(exchange, own_name(exchange));
	task->json = json;
	register_service(task, json, own, address);
}

static void
remove_registration(struct task *task)
{
	if (task->old != NULL)
		task_remove(task);
	else
		task_answer(task); /* what is not there is removed already */
}

void
consul_deregister(struct exchange *exchange)
{
	task_find(task_new(exchange, own_name(exchange)), consul_rest(exchange),
	          remove_registration);
}

/* ---- of other nodes ---- */

/* A name of a node there is one of a member here, or looks like one. */
static struct task *
task_of_node(struct exchange *exchange, cJSON *json)
{
	const char *node = offer_text(json, "Node");
	struct task *task;

	if (naming_check_name(node) != NULL || strlen(node) > OFFER_NAME_MAX) {
		consul_refuse(exchange, 400,
		              "Must provide node: 1 to 63 letters, digits, '.', '_' and '-'");
		cJSON_Delete(json);
		return NULL;
	}
	task = task_new(exchange, node);
	task->json = json;
	task->answers_truth = true;
	return task;
}

/* 1 for passing, 2 for warning, 3 for critical, and 0 for any other STATUS. */
static int
severity(const char *status)
{
	return strcmp(status, "critical") == 0  ? 3
	       : strcmp(status, "warning") == 0 ? 2
	                                        : strcmp(status, "passing") == 0;
}

/* Return the check in CHECKS with the worst status for the service SERVICE_ID, or NULL. */
static const cJSON *
worst_check(const cJSON *checks, const char *service_id)
{
	const cJSON *check, *worst = NULL;

	cJSON_ArrayForEach(check, checks)
	{
		if (strcmp(offer_text(check, "ServiceID"), service_id) == 0 &&
		    severity(offer_text(check, "Status")) > severity(offer_text(worst, "Status")))
			worst = check;
	}
	return worst;
}

/* Return the first ServiceID in CHECKS, or "". */
static const char *
first_service_id(const cJSON *checks)
{
	const cJSON *check;

	cJSON_ArrayForEach(check, checks)
	{
		if (offer_text(check, "ServiceID")[0] != '\0')
			return offer_text(check, "ServiceID");
	}
	return "";
}

/* task->json is an array of checks.  A record holds one check, so the stored one is replaced only
 * if the request reports on it or has a worse one. */
static void
update_catalog_check(struct task *task)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(task->old, "consul");
	const cJSON *worst = worst_check(task->json, offer_text(own, "id")), *check;
	bool replaces = severity(offer_text(worst, "Status")) > severity(offer_text(own, "status"));
	char why[400];

	cJSON_ArrayForEach(check, task->json)
	{
		const char *id = offer_text(check, "CheckID");

		if (strcmp(offer_text(check, "ServiceID"), offer_text(own, "id")) == 0 &&
		    (id[0] == '\0' || strcmp(id, offer_text(own, "check_id")) == 0))
			replaces = true;
	}
	if (task->old == NULL || worst == NULL || !replaces) {
		task_answer(task);
		return;
	}
	task->record = cJSON_Duplicate(task->old, true);
	if (offer_take_check(task->record, worst, why)) {
		offer_judge(task->record);
		task_store(task);
		return;
	}
	consul_refuse(task->exchange, 400, "%s", why);
	task_free(task);
}

/* Apply the checks of a catalog registration that has no Service. */
static void
register_catalog_checks(struct task *task)
{
	cJSON *checks = cJSON_DetachItemFromObject(task->json, "Checks");
	cJSON *check = cJSON_DetachItemFromObject(task->json, "Check");

	if (!cJSON_IsArray(checks)) {
		cJSON_Delete(checks);
		checks = cJSON_CreateArray();
	}
	if (check != NULL)
		cJSON_AddItemToArray(checks, check);
	cJSON_Delete(task->json);
	task->json = checks;
	if (first_service_id(checks)[0] != '\0')
		task_find(task, first_service_id(checks), update_catalog_check);
	else
		task_answer(task); /* a node is there as long as it offers something */
}

void
consul_catalog_register(struct exchange *exchange)
{
	cJSON *json = consul_body(exchange), *service;
	const char *address;
	struct task *task = json != NULL ? task_of_node(exchange, json) : NULL;

	if (task == NULL)
		return;
	address = offer_text(json, "Address");
	service = cJSON_GetObjectItem(json, "Service");
	if (address[0] == '\0') {
		consul_refuse(exchange, 400, "Must provide address");
		task_free(task);
	} else if (!cJSON_IsObject(service)) {
		register_catalog_checks(task);
	} else {
		cJSON *check = cJSON_DetachItemFromObject(json, "Check");
		const char *id = offer_text(service, "ID");
		const cJSON *worst =
			worst_check(cJSON_GetObjectItem(json, "Checks"),
		                    id[0] != '\0' ? id : offer_text(service, "Service"));

		if (severity(offer_text(worst, "Status")) > severity(offer_text(check, "Status"))) {
			cJSON_Delete(check);
			check = cJSON_Duplicate(worst, true);
		}
		if (check != NULL)
			cJSON_AddItemToObject(service, "Check", check);
		register_service(task, service, address, address);
	}
}

void
consul_catalog_deregister(struct exchange *exchange)
{
	cJSON *json = consul_body(exchange);
	struct task *task = json != NULL ? task_of_node(exchange, json) : NULL;

	if (task == NULL)
		return;
	if (offer_text(json, "ServiceID")[0] != '\0') {
		task_find(task, offer_text(json, "ServiceID"), remove_registration);
		return;
	}
	consul_refuse(exchange, 400,
	              "ServiceID is missing: a node goes with the last of its services");
	task_free(task);
}

/* ---- reports ---- */

/* Set FIELD to TEXT, cut after a whole character so that it takes at most NOTE_SIZE_MAX bytes in
 * JSON.  A full disk or quota admits a record that turns critical only if it grows by little. */
static void
set_note(cJSON *record, const char *field, const char *text)
{
	char note[NOTE_SIZE_MAX + 1];
	size_t size = 0;

	for (size_t encoded = 0; text != NULL && text[size] != '\0'; size++) {
		encoded += strchr("\"\\\n\r\t", text[size]) != NULL ? 2
		           : (uint8_t)text[size] < ' '              ? 6
		                                                    : 1;
		if (encoded > NOTE_SIZE_MAX)
			break;
	}
	while (size > 0 && ((uint8_t)text[size] & 0xc0) == 0x80)
		size--;
	snprintf(note, sizeof note, "%.*s", (int)size, text != NULL ? text : "");
	offer_set(record, field, text != NULL ? note : NULL);
}

static bool
has_news(const struct task *task)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(task->old, "consul");

	return strcmp(offer_text(own, "status"), task->status) != 0 ||
	       (uint64_t)time(NULL) * 1000 > task->modified_ms + task_forget_ms(task->old) / 2;
}

/* What was said last is written only if it is something else: the lease says the rest. */
static void
on_kept(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct task *task = context;

	(void)lease;
	(void)remaining_ms;
	if (error == SYNOD_NO_LEASE)
		task->lease = 0;
	if (error != SYNOD_OK && error != SYNOD_NO_LEASE) {
		exchange_fail(task->exchange, error, NULL);
		task_free(task);
	} else if (error == SYNOD_NO_LEASE || has_news(task)) {
		offer_set(task->record, "status", task->status);
		set_note(task->record, "output", task->output);
		offer_judge(task->record);
		task_store(task);
	} else {
		task_answer(task);
	}
}

static void
take_report(struct task *task)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(task->old, "consul");
	const cJSON *ttl = cJSON_GetObjectItemCaseSensitive(own, "ttl_ms");
	int error;

	if (!cJSON_IsNumber(ttl)) {
		consul_refuse(task->exchange, 500,
		              "CheckID \"%.200s\" does not have associated TTL",
		              consul_rest(task->exchange));
		task_free(task);
		return;
	}
	task->record = cJSON_Duplicate(task->old, true);
	error = lease_keep_once(task->exchange->door, task->lease, (uint64_t)ttl->valuedouble,
	                        on_kept, task, NULL);
	if (error != SYNOD_OK)
		on_kept(task, error, 0, 0);
}

static void
report(struct exchange *exchange, const char *status)
{
	const char *note = exchange_parameter(exchange, "note");
	struct task *task = task_new(exchange, own_name(exchange));

	task->status = status;
	task->output = note != NULL ? note : "";
	task_find_check(task, consul_rest(exchange), take_report);
}

void
consul_check_pass(struct exchange *exchange)
{
	report(exchange, "passing");
}

void
consul_check_warn(struct exchange *exchange)
{
	report(exchange, "warning");
}

void
consul_check_fail(struct exchange *exchange)
{
	report(exchange, "critical");
}

void
consul_check_update(struct exchange *exchange)
{
	static const char *const states[] = {"passing", "warning", "critical"};
	cJSON *json = consul_body(exchange);
	struct task *task;

	if (json == NULL)
		return;
	task = task_new(exchange, own_name(exchange));
	task->json = json;
	task->output = offer_text(json, "Output");
	for (size_t i = 0; i < 3; i++)
		if (strcmp(offer_text(json, "Status"), states[i]) == 0)
			task->status = states[i];
	if (task->status != NULL) {
		task_find_check(task, consul_rest(exchange), take_report);
		return;
	}
	consul_refuse(exchange, 400, "Invalid check status: '%.40s'", offer_text(json, "Status"));
	task_free(task);
}

/* ---- checks, and times without service ---- */

static void
add_check(struct task *task)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(task->old, "consul");
	const char *id = offer_text(task->json, "CheckID"), *before = offer_text(own, "check_id");
	char why[400];

	if (task->old == NULL) {
		consul_refuse(task->exchange, 500, "ServiceID \"%.200s\" does not exist",
		              offer_text(task->json, "ServiceID"));
	} else if (before[0] != '\0' && strcmp(before, id) != 0) {
		consul_refuse(
			task->exchange, 400,
			"the service has the check \"%.200s\", and one is all it can have here: "
			"report the worst to it",
			before);
	} else {
		task->record = cJSON_Duplicate(task->old, true);
		if (offer_take_check(task->record, task->json, why)) {
			store_registration(task);
			return;
		}
		consul_refuse(task->exchange, 400, "%s", why);
	}
	task_free(task);
}

void
consul_check_register(struct exchange *exchange)
{
	cJSON *json = consul_body(exchange);
	const char *id;
	struct task *task;

	if (json == NULL)
		return;
	id = offer_text(json, "CheckID")[0] ? offer_text(json, "CheckID") : offer_text(json, "ID");
	if (id[0] == '\0')
		id = offer_text(json, "Name");
	if (offer_text(json, "ServiceID")[0] == '\0' || id[0] == '\0') {
		consul_refuse(exchange, 400,
		              "a check needs a Name, and the ServiceID of a service that was "
		              "registered here: members are watched by each other");
		cJSON_Delete(json);
		return;
	}
	if (!cJSON_HasObjectItem(json, "CheckID"))
		cJSON_AddStringToObject(json, "CheckID", id);
	task = task_new(exchange, own_name(exchange));
	task->json = json;
	task_find(task, offer_text(json, "ServiceID"), add_check);
}

static void
drop_check(struct task *task)
{
	static const char *const fields[] = {"check_id", "check_name", "notes",    "status",
	                                     "output",   "ttl_ms",     "forget_ms"};

	if (task->old == NULL) {
		task_answer(task);
		return;
	}
	task->record = cJSON_Duplicate(task->old, true);
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		offer_set(task->record, fields[i], NULL);
	offer_judge(task->record);
	task_store(task);
}

void
consul_check_deregister(struct exchange *exchange)
{
	task_find_check(task_new(exchange, own_name(exchange)), consul_rest(exchange), drop_check);
}

static void
set_maintenance(struct task *task)
{
	const char *reason = exchange_parameter(task->exchange, "reason");
	bool is_on = strcmp(exchange_parameter(task->exchange, "enable"), "true") == 0;

	if (task->old == NULL) {
		consul_refuse(task->exchange, 404, "Unknown service \"%.200s\"",
		              consul_rest(task->exchange));
		task_free(task);
		return;
	}
	task->record = cJSON_Duplicate(task->old, true);
	set_note(task->record, "maintenance",
	         !is_on                                ? NULL
	         : reason != NULL && reason[0] != '\0' ? reason
	                                               : "Maintenance mode is enabled");
	offer_judge(task->record);
	task_store(task);
}

void
consul_maintenance(struct exchange *exchange)
{
	const char *enable = exchange_parameter(exchange, "enable");

	if (enable != NULL && (strcmp(enable, "true") == 0 || strcmp(enable, "false") == 0))
		task_find(task_new(exchange, own_name(exchange)), consul_rest(exchange),
		          set_maintenance);
	else
		consul_refuse(exchange, 400, "Missing value for enable: it is true or false");
}
