/*
 * Drives the reconciliation through seeded outages, a hung member, lost responses, removals,
 * restores, quotas, restarts and a replaced host.  Once the faults end, a model of the catalog must
 * equal what the programs were told that they have registered, and a hung member must not expire
 * their TTLs.  A second token reads and reports.  RECONCILE_SEEDS sets the number of seeds.
 */
#include "tests/support/agent_registry_rig.h"

#include <sys/param.h>

#include "server/base/log.h"
#include "server/gateway/consul_format/values.h"
#include "tests/support/random.h"

#define SERVICES   4
#define STEPS      80
#define TTL_MS     60000
#define HANG_MS    10000 /* until the agent gives up on a member */
#define SILENCE_MS 30000 /* until a dead host loses its name */
#define SECOND     "cat"

/* The service sN has the TTL check cN. */
struct record {
	bool exists, has_check;
	int port;
	enum synod_health status;
	uint64_t ttl_ms, expires_ms;
	bool is_status_known; /* of a program: it has reported, and the agent has not crashed since
	                       */
};

static struct record programs[SERVICES], catalog[SERVICES], backup[SERVICES];
static bool is_lossy, is_full, has_node, has_hung_member;
static uint64_t conflict_ends_ms;
static unsigned restores;
static struct random dice;

/* What the agent knows about a permission.  After a crash or a lost response, it may or may not. */
enum knowledge {
	DENIED,
	UNCERTAIN,
	ALLOWED
};

/* The second token.  The output of each of its reports is a new number. */
static struct {
	bool is_revoked;
	enum knowledge reads[SERVICES], reports[SERVICES];
	int report_count;
	bool was_accepted[STEPS + 1];
} second;

static bool
one_in(unsigned count)
{
	return random_below(&dice, count) == 0;
}

static const char *
token_of(int index)
{
	return index % 2 == 0 ? "ann" : "bob";
}

static enum synod_health
status_of(const struct record *record)
{
	return agent.loop.now_ms < record->expires_ms ? record->status : SYNOD_CRITICAL;
}

static void
set_status(struct record *record, enum synod_health status)
{
	record->status = status;
	record->expires_ms = agent.loop.now_ms + record->ttl_ms;
}

static enum synod_health
status_in(const cJSON *json)
{
	const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(json, "Status"));
	enum synod_health status = SYNOD_CRITICAL;

	if (text != NULL)
		assert_true(consul_parse_status(text, &status));
	return status;
}

/* ---- the members ---- */

static char *
serve_sync(const cJSON *request)
{
	cJSON *json = cJSON_CreateObject(), *services = cJSON_AddArrayToObject(json, "Services");
	cJSON *checks = cJSON_AddObjectToObject(json, "Checks");
	const cJSON *id;
	char *text, name[16];

	cJSON_ArrayForEach(id, cJSON_GetObjectItem(request, "RemoveServices"))
	{
		catalog[id->valuestring[1] - '0'] = (struct record){0};
	}
	cJSON_ArrayForEach(id, cJSON_GetObjectItem(request, "RemoveChecks"))
	{
		catalog[id->valuestring[1] - '0'].has_check = false;
	}
	for (int i = 0; i < SERVICES; i++) {
		snprintf(name, sizeof name, "s%d", i);
		if (catalog[i].exists)
			cJSON_AddItemToArray(services, cJSON_CreateString(name));
		name[0] = 'c';
		if (catalog[i].has_check)
			cJSON_AddStringToObject(checks, name,
			                        synod_health_name(status_of(&catalog[i])));
	}
	has_node |= cJSON_IsTrue(cJSON_GetObjectItem(request, "Join"));
	snprintf(name, sizeof name, "%u", restores);
	cJSON_AddStringToObject(json, "Generation", name);
	cJSON_AddStringToObject(json, "Node", has_node ? "registered" : "removed");
	cJSON_AddStringToObject(json, "CheckNetworks", "any");
	cJSON_AddObjectToObject(json, "Maintenance");
	text = cJSON_PrintUnformatted(json);
	cJSON_Delete(json);
	return text;
}

/* Another token must not deliver a report that no member has accepted from the second one. */
static void
note_reporter(const struct call *call, const cJSON *request)
{
	const char *output = cJSON_GetStringValue(cJSON_GetObjectItem(request, "Output"));
	long number = output != NULL ? strtol(output, NULL, 10) : 0;

	second.was_accepted[number] |= strcmp(call->credentials, SECOND) == 0;
	assert_true(number == 0 || second.was_accepted[number]);
}

static unsigned
serve_change(const struct call *call, const cJSON *request)
{
	const cJSON *name = cJSON_GetObjectItem(request, "Name");
	const cJSON *check = cJSON_GetArrayItem(cJSON_GetObjectItem(request, "Checks"), 0);
	int index = (name != NULL ? name->valuestring[1] : strrchr(call->target, '/')[2]) - '0';
	struct record *record = &catalog[index];

	if (strcmp(call->credentials, SECOND) == 0
	            ? second.is_revoked
	            : strcmp(call->credentials, token_of(index)) != 0)
		return 403;
	if (strstr(call->target, "/health/") != NULL)
		return record->exists ? 200 : 404;
	if (strstr(call->target, "deregister") != NULL) {
		*record = (struct record){0};
	} else if (name == NULL) {
		if (!record->has_check)
			return 500;
		note_reporter(call, request);
		set_status(record, status_in(request));
	} else {
		if (is_full && !record->exists)
			return 507;
		assert_true(consul_parse_duration(cJSON_GetObjectItem(check, "TTL")->valuestring,
		                                  &record->ttl_ms));
		if (!record->has_check || agent.loop.now_ms < record->expires_ms)
			set_status(record, record->has_check ? record->status : status_in(check));
		record->exists = true;
		record->has_check |= check != NULL;
		record->port = cJSON_GetObjectItem(request, "Port")->valueint;
	}
	return 200;
}

/* Record what the agent learns from the response to a request of the second token. */
static void
note_response(const struct call *call, unsigned status)
{
	int index = strrchr(call->target, '/')[2] - '0';

	if (strcmp(call->credentials, SECOND) != 0)
		return;
	if (status == 403) {
		for (int i = 0; i < SERVICES; i++)
			second.reads[i] = second.reports[i] = call == &sent ? UNCERTAIN : DENIED;
	} else if (status == 404) {
		second.reads[index] = MIN(second.reads[index], UNCERTAIN);
	} else if (status == 200 && call != &sent) {
		(strstr(call->target, "/health/") != NULL ? second.reads : second.reports)[index] =
			registry->pending == NULL ? ALLOWED : UNCERTAIN;
	}
}

static void
serve(struct call *call)
{
	cJSON *request = cJSON_Parse(replace(call->body, '\'', '"'));
	unsigned status = 200;
	char *body = NULL;

	if (contact != CONTACT_READY || (is_lossy && one_in(4)))
		status = LOST;
	else if (agent.loop.now_ms < conflict_ends_ms && strstr(call->target, "/health/") == NULL)
		status = 409;
	else if (strcmp(call->target, SYNC) == 0)
		body = serve_sync(request);
	else
		status = serve_change(call, request);
	if (is_lossy && one_in(4))
		status = LOST;
	note_response(call, status);
	end_call(call, status, body != NULL ? body : status == 403 ? "ACL not found" : "{}");
	cJSON_free(body);
	cJSON_Delete(request);
}

/* The hung member has the client's report or read.  Only a duplicate can end that early. */
static void
hang_beside(void)
{
	uint64_t end_ms = agent.loop.now_ms + HANG_MS;

	while (beside.done != NULL && agent.loop.now_ms < end_ms) {
		advance(100);
		if (duplicate.done != NULL)
			serve(&duplicate);
	}
	if (beside.done != NULL)
		end_call(&beside, LOST, "");
}

/* Serve at most COUNT calls. */
static void
serve_some(uint64_t count)
{
	while (count-- > 0 && sent.done != NULL) {
		if (has_hung_member && one_in(3)) {
			advance(HANG_MS);
			end_call(&sent, LOST, "");
		} else {
			serve(&sent);
		}
	}
}

/* ---- the programs ---- */

static bool
succeeds(const char *token, const char *path, const char *body)
{
	ask(token, path, body);
	for (int calls = 0; client.status == 0; calls++) {
		assert_true(calls < 1000);
		if (duplicate.done != NULL)
			serve(&duplicate);
		else if (beside.done != NULL && has_hung_member && one_in(3))
			hang_beside();
		else if (beside.done != NULL && (sent.done == NULL || one_in(2)))
			serve(&beside);
		else
			serve_some(1);
	}
	return client.status == 200;
}

static void
forget_allowed(int index)
{
	second.reads[index] = MIN(second.reads[index], UNCERTAIN);
	second.reports[index] = MIN(second.reports[index], UNCERTAIN);
}

/* During an outage, the second token may do exactly what a member has allowed it. */
static void
act_as_second_token(int index)
{
	struct record *program = &programs[index];
	enum synod_health status = one_in(2) ? SYNOD_PASSING : SYNOD_WARNING;
	bool is_read = one_in(2), has_pending = registry->pending != NULL, is_served;
	enum knowledge known = (is_read ? second.reads : second.reports)[index];
	uint64_t sent_ms = agent.loop.now_ms;
	char path[TEXT_SIZE], body[TEXT_SIZE];

	if (!program->exists)
		return;
	snprintf(path, sizeof path,
	         is_read ? "/v1/agent/health/service/id/s%d" : "/v1/agent/check/update/c%d", index);
	snprintf(body, sizeof body, "{'Status':'%s','Output':'%d'}", synod_health_name(status),
	         ++second.report_count);
	succeeds(SECOND, path, is_read ? NULL : body);
	is_served = client.status != 500;
	if (contact == CONTACT_NONE && known != UNCERTAIN)
		assert_int_equal(is_served, known == ALLOWED);
	if (is_read)
		return;
	program->status = status;
	program->expires_ms = sent_ms + TTL_MS;
	/* A pending registration replaces what a member has, with its own token's last report. */
	program->is_status_known = client.status == 200 && !second.is_revoked && !has_pending;
}

static void
act_as_program(int index)
{
	static const enum synod_health statuses[] = {SYNOD_PASSING, SYNOD_WARNING, SYNOD_CRITICAL};
	struct record *program = &programs[index];
	enum synod_health status = statuses[random_below(&dice, 3)];
	int port = 1 + (int)random_below(&dice, 3);
	bool is_intruder = one_in(8);
	const char *token = is_intruder ? "eve" : token_of(index);
	uint64_t sent_ms = agent.loop.now_ms;
	char path[TEXT_SIZE], body[TEXT_SIZE];

	if (!program->exists || one_in(4)) {
		snprintf(body, sizeof body,
		         "{'Name':'s%d','Port':%d,'Checks':[{'Name':'c','CheckID':'c%d','TTL':'60s'"
		         "}]}",
		         index, port, index);
		assert_true(succeeds(token, REGISTER, body) || is_intruder || client.status == 507);
		if (client.status != 200 || is_intruder)
			return;
		/* Whether a registration came in time to restart the TTL depends on the faults. */
		program->is_status_known = false;
		program->exists = true;
		program->port = port;
	} else if (one_in(5)) {
		snprintf(path, sizeof path, "/v1/agent/service/deregister/s%d", index);
		if (succeeds(token, path, "") && !is_intruder)
			*program = (struct record){0};
		forget_allowed(index);
	} else {
		snprintf(path, sizeof path, "/v1/agent/check/update/c%d", index);
		snprintf(body, sizeof body, "{'Status':'%s'}", synod_health_name(status));
		assert_true(succeeds(token, path, body) || is_intruder);
		if (is_intruder)
			return;
		program->status = status;
		program->expires_ms = sent_ms + TTL_MS;
		program->is_status_known = true;
	}
}

/* ---- the faults ---- */

/* The new host has the name of the old one, and none of its state. */
static void
replace_host(void)
{
	registry_close(registry);
	registry = NULL;
	remove(state_path);
	memset(programs, 0, sizeof programs);
	memset(catalog, 0, sizeof catalog);
	memset(backup, 0, sizeof backup);
	memset(second.reads, 0, sizeof second.reads);
	memset(second.reports, 0, sizeof second.reports);
	has_node = false;
	conflict_ends_ms = agent.loop.now_ms + random_below(&dice, SILENCE_MS);
	restart("{}");
}

static void
forget_statuses(void)
{
	for (int i = 0; i < SERVICES; i++)
		programs[i].is_status_known = false;
}

static void
inject_fault(int index)
{
	switch (random_below(&dice, 16)) {
	case 0:
	case 1: contact = contact == CONTACT_READY ? CONTACT_NONE : CONTACT_READY; break;
	case 2: is_lossy = !is_lossy; break;
	case 3: is_full = !is_full; break;
	case 4: catalog[index] = (struct record){0}; break;
	case 5: catalog[index].has_check = false; break;
	case 6:
		memset(catalog, 0, sizeof catalog);
		has_node = false;
		break;
	case 7: memcpy(backup, catalog, sizeof backup); break;
	case 8:
		memcpy(catalog, backup, sizeof catalog);
		restores++;
		break;
	case 9: restart("{}"); break;
	case 10: set_status(&catalog[index], one_in(2) ? SYNOD_PASSING : SYNOD_CRITICAL); break;
	case 11:
	case 12: has_hung_member = !has_hung_member; break;
	case 13: replace_host(); break;
	case 14:
		second.is_revoked = !second.is_revoked;
		forget_statuses();
		break;
	default:
		crash();
		forget_statuses();
		for (int i = 0; i < SERVICES; i++)
			second.reads[i] = second.reports[i] = UNCERTAIN;
	}
}

static void
assert_converges(uint64_t seed)
{
	contact = CONTACT_READY;
	is_lossy = is_full = has_hung_member = false;
	conflict_ends_ms = 0;
	for (int seconds = 0; seconds < 25; seconds++) {
		advance(1000);
		serve_some(100);
		assert_null(sent.done);
	}
	assert_true(has_node);
	assert_null(registry->pending);
	for (int i = 0; i < SERVICES; i++) {
		const struct record *wanted = &programs[i], *found = &catalog[i];
		bool has_just_expired =
			agent.loop.now_ms - wanted->expires_ms < 13000 + TTL_MARGIN_MS;

		if (found->exists != wanted->exists || found->has_check != wanted->exists ||
		    found->port != wanted->port ||
		    (wanted->is_status_known && !has_just_expired &&
		     status_of(found) != status_of(wanted)))
			fail_msg("seed %d: s%d has port %d and is %s, but should have %d and be %s",
			         (int)seed, i, found->port, synod_health_name(status_of(found)),
			         wanted->port, synod_health_name(status_of(wanted)));
	}
}

/* Like Vault, the program reports just before its TTL ends.  A hung member gets the report. */
static void
assert_outlasts_hung_member(int index)
{
	struct record *program = &programs[index];
	char path[TEXT_SIZE];

	if (!program->exists)
		return;
	snprintf(path, sizeof path, "/v1/agent/check/update/c%d", index);
	assert_true(succeeds(token_of(index), path, "{'Status':'passing'}"));
	advance(TTL_MS - 100 - random_below(&dice, 300));
	serve_some(100);
	uint64_t expires_ms = catalog[index].expires_ms;

	program->status = SYNOD_PASSING;
	program->expires_ms = agent.loop.now_ms + TTL_MS;
	ask(token_of(index), path, "{'Status':'passing'}");
	hang_beside();
	assert_int_equal(client.status, 200);
	assert_true(agent.loop.now_ms < expires_ms);
	assert_true(catalog[index].expires_ms > expires_ms);
}

static void
the_catalog_ends_equal_to_what_the_programs_registered(void **state)
{
	const char *seeds = getenv("RECONCILE_SEEDS");

	for (uint64_t seed = 1; seed <= (seeds != NULL ? strtoull(seeds, NULL, 10) : 60); seed++) {
		dice = (struct random){seed};
		memset(programs, 0, sizeof programs);
		memset(catalog, 0, sizeof catalog);
		memset(backup, 0, sizeof backup);
		memset(&second, 0, sizeof second);
		set_up(state);
		for (int step = 1; step <= STEPS; step++) {
			(one_in(3)   ? inject_fault
			 : one_in(3) ? act_as_second_token
			             : act_as_program)((int)random_below(&dice, SERVICES));
			advance(one_in(4) ? random_below(&dice, 15000) : random_below(&dice, 300));
			serve_some(random_below(&dice, 6));
			if (step % 20 != 0)
				continue;
			assert_converges(seed);
			assert_outlasts_hung_member((int)random_below(&dice, SERVICES));
		}
		tear_down(state);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_catalog_ends_equal_to_what_the_programs_registered)};

	log_open(NULL, "agent", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
