/* Checks and maintenance mode, as release 0.2.0 served them (legacy.h). */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "server/gateway/consul/agent/steps.h"
#include "server/gateway/consul/legacy/update.h"
#include "server/gateway/consul_format/values.h"
#include "server/gateway/http/lease_renewal.h"
#include "shared/base/error.h"

/* The limit of a check's output, as in Consul, and of a maintenance reason. */
#define NOTE_SIZE_MAX 4096

/* ---- TTL check updates ---- */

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
	legacy_set_field(record, field, text != NULL ? note : NULL);
}

static bool
needs_write(const struct service_update *update)
{
	return strcmp(legacy_field(update->old, "status"), update->status) != 0 ||
	       (uint64_t)time(NULL) * 1000 >
	               update->modified_ms + legacy_retention_ms(update->old) / 2;
}

/* Renewing the lease is enough, unless the status changed or the agent entry expires soon. */
static void
on_renewed(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct service_update *update = context;

	(void)lease;
	(void)remaining_ms;
	if (error == SYNOD_NO_LEASE)
		update->lease = 0;
	if (error != SYNOD_OK && error != SYNOD_NO_LEASE) {
		exchange_fail(update->exchange, error, NULL);
		service_update_free(update);
	} else if (error == SYNOD_NO_LEASE || needs_write(update)) {
		legacy_set_field(update->record, "status", update->status);
		set_note(update->record, "output", update->output);
		legacy_update_state(update->record);
		service_update_store(update);
	} else {
		service_update_respond(update);
	}
}

static void
apply_check_status(struct service_update *update)
{
	const cJSON *fields = legacy_consul_fields(update->old);
	const cJSON *ttl = cJSON_GetObjectItemCaseSensitive(fields, "ttl_ms");
	int error;

	if (!cJSON_IsNumber(ttl)) {
		consul_respond_error(update->exchange, 500,
		                     "CheckID \"%.200s\" does not have associated TTL",
		                     consul_path_suffix(update->exchange));
		service_update_free(update);
		return;
	}
	update->record = cJSON_Duplicate(update->old, true);
	error = lease_renew_once(update->exchange->user, update->lease, consul_stored_number(ttl),
	                         on_renewed, update, NULL);
	if (error != SYNOD_OK)
		on_renewed(update, error, 0, 0);
}

static void
update_check(struct exchange *exchange, const char *status)
{
	const char *note = exchange_parameter(exchange, "note");
	struct service_update *update = service_update_new(exchange, NULL);

	update->status = status;
	update->output = note != NULL ? note : "";
	service_update_load_check(update, consul_path_suffix(exchange), apply_check_status);
}

void
legacy_check_pass(struct exchange *exchange)
{
	update_check(exchange, "passing");
}

void
legacy_check_warn(struct exchange *exchange)
{
	update_check(exchange, "warning");
}

void
legacy_check_fail(struct exchange *exchange)
{
	update_check(exchange, "critical");
}

void
legacy_check_update(struct exchange *exchange)
{
	static const char *const states[] = {"passing", "warning", "critical"};
	cJSON *json = consul_parse_body(exchange);
	struct service_update *update;

	if (json == NULL)
		return;
	update = service_update_new(exchange, NULL);
	update->json = json;
	update->output = consul_json_string(json, "Output");
	for (size_t i = 0; i < 3; i++)
		if (strcmp(consul_json_string(json, "Status"), states[i]) == 0)
			update->status = states[i];
	if (update->status != NULL) {
		service_update_load_check(update, consul_path_suffix(exchange), apply_check_status);
		return;
	}
	consul_respond_error(exchange, 400, "Invalid check status: '%.40s'",
	                     consul_json_string(json, "Status"));
	service_update_free(update);
}

/* ---- check registration and maintenance mode ---- */

static void
add_check(struct service_update *update)
{
	const char *id = consul_json_string(update->json, "CheckID"),
		   *existing_id = legacy_field(update->old, "check_id");
	char reason[400];

	if (update->old == NULL) {
		consul_respond_error(update->exchange, 500, "ServiceID \"%.200s\" does not exist",
		                     consul_json_string(update->json, "ServiceID"));
	} else if (existing_id[0] != '\0' && strcmp(existing_id, id) != 0) {
		consul_respond_error(update->exchange, 400,
		                     "the service already has the check \"%.200s\", and a second "
		                     "one " LEGACY_UPGRADE_HINT,
		                     existing_id);
	} else {
		update->record = cJSON_Duplicate(update->old, true);
		if (legacy_set_check(update->record, update->json, reason)) {
			service_update_register(update);
			return;
		}
		consul_respond_error(update->exchange, 400, "%s", reason);
	}
	service_update_free(update);
}

void
legacy_check_register(struct exchange *exchange)
{
	cJSON *json = consul_parse_body(exchange);
	const char *id;
	struct service_update *update;

	if (json == NULL)
		return;
	id = consul_json_string(json, "CheckID")[0] ? consul_json_string(json, "CheckID")
	                                            : consul_json_string(json, "ID");
	if (id[0] == '\0')
		id = consul_json_string(json, "Name");
	if (consul_json_string(json, "ServiceID")[0] == '\0' || id[0] == '\0') {
		consul_respond_error(exchange, 400,
		                     "a check without a ServiceID " LEGACY_UPGRADE_HINT);
		cJSON_Delete(json);
		return;
	}
	if (!cJSON_HasObjectItem(json, "CheckID"))
		cJSON_AddStringToObject(json, "CheckID", id);
	update = service_update_new(exchange, NULL);
	update->json = json;
	service_update_load(update, consul_json_string(json, "ServiceID"), add_check);
}

static void
remove_check(struct service_update *update)
{
	static const char *const fields[] = {"check_id", "check_name", "notes",    "status",
	                                     "output",   "ttl_ms",     "forget_ms"};

	if (update->old == NULL) {
		service_update_respond(update);
		return;
	}
	update->record = cJSON_Duplicate(update->old, true);
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		legacy_set_field(update->record, fields[i], NULL);
	legacy_update_state(update->record);
	service_update_store(update);
}

void
legacy_check_deregister(struct exchange *exchange)
{
	service_update_load_check(service_update_new(exchange, NULL), consul_path_suffix(exchange),
	                          remove_check);
}

static void
set_maintenance(struct service_update *update)
{
	const char *reason = exchange_parameter(update->exchange, "reason");
	bool is_enabled = false;

	if (update->old == NULL) {
		consul_respond_error(update->exchange, 404,
		                     "No service registered with ID \"%.200s\"",
		                     consul_path_suffix(update->exchange));
		service_update_free(update);
		return;
	}
	agent_parse_flag(update->exchange, "enable", &is_enabled);
	update->record = cJSON_Duplicate(update->old, true);
	set_note(update->record, "maintenance",
	         !is_enabled                           ? NULL
	         : reason != NULL && reason[0] != '\0' ? reason
	                                               : "Maintenance mode is enabled");
	legacy_update_state(update->record);
	service_update_store(update);
}

void
legacy_service_maintenance(struct exchange *exchange)
{
	service_update_load(service_update_new(exchange, NULL), consul_path_suffix(exchange),
	                    set_maintenance);
}
