/*
 * Drives the reconciliation through seeded outages, lost responses, removals, restores, quotas and
 * restarts.  Once the faults end, a model of the catalog must equal what the programs were told
 * that they have registered.  RECONCILE_SEEDS sets the number of seeds.
 */
#include "tests/support/agent_registry_rig.h"

#include "server/base/log.h"
#include "tests/support/random.h"

#define SERVICES 4
#define STEPS    80
#define TTL_MS   60000

/* The service sN has the TTL check cN. */
struct record {
	bool exists, has_check;
	int port;
	enum synod_health status;
	uint64_t expires_ms;
	bool is_status_known; /* of a program: it has reported, and the agent has not crashed since
	                       */
};

static struct record programs[SERVICES], catalog[SERVICES], backup[SERVICES];
static bool is_lossy, is_full, has_node;
static unsigned restores;
static struct random dice;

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
	record->expires_ms = agent.loop.now_ms + TTL_MS;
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
	text = cJSON_PrintUnformatted(json);
	cJSON_Delete(json);
	return text;
}

static unsigned
serve_change(const struct call *call, const cJSON *request)
{
	const cJSON *name = cJSON_GetObjectItem(request, "Name");
	const cJSON *check = cJSON_GetArrayItem(cJSON_GetObjectItem(request, "Checks"), 0);
	int index = (name != NULL ? name->valuestring[1] : strrchr(call->target, '/')[2]) - '0';
	struct record *record = &catalog[index];

	if (strcmp(call->credentials, token_of(index)) != 0)
		return 403;
	if (strstr(call->target, "deregister") != NULL) {
		*record = (struct record){0};
	} else if (name == NULL) {
		if (!record->has_check)
			return 500;
		set_status(record, status_in(request));
	} else {
		if (is_full && !record->exists)
			return 507;
		if (!record->has_check || agent.loop.now_ms < record->expires_ms)
			set_status(record, record->has_check ? record->status : status_in(check));
		record->exists = true;
		record->has_check |= check != NULL;
		record->port = cJSON_GetObjectItem(request, "Port")->valueint;
	}
	return 200;
}

static void
serve(struct call *call)
{
	cJSON *request = cJSON_Parse(replace(call->body, '\'', '"'));
	unsigned status = 200;
	char *body = NULL;

	if (contact != CONTACT_READY || (is_lossy && one_in(4)))
		status = LOST;
	else if (strcmp(call->target, SYNC) == 0)
		body = serve_sync(request);
	else
		status = serve_change(call, request);
	end_call(call, is_lossy && one_in(4) ? LOST : status, body != NULL ? body : "");
	cJSON_free(body);
	cJSON_Delete(request);
}

/* Serve at most COUNT calls. */
static void
serve_some(uint64_t count)
{
	while (count-- > 0 && sent.done != NULL)
		serve(&sent);
}

/* ---- the programs ---- */

static bool
succeeds(const char *token, const char *path, const char *body)
{
	ask(token, path, body);
	for (int calls = 0; client.status == 0; calls++) {
		assert_true(calls < 1000);
		serve(beside.done != NULL && (sent.done == NULL || one_in(2)) ? &beside : &sent);
	}
	return client.status == 200;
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
	char path[TEXT_SIZE], body[TEXT_SIZE];

	if (!program->exists || one_in(4)) {
		snprintf(body, sizeof body,
		         "{'Name':'s%d','Port':%d,'Checks':[{'Name':'c','CheckID':'c%d','TTL':'60s'"
		         "}]}",
		         index, port, index);
		if (!succeeds(token, REGISTER, body) || is_intruder)
			return;
		/* Whether a registration came in time to restart the TTL depends on the faults. */
		program->is_status_known = false;
		program->exists = true;
		program->port = port;
	} else if (one_in(5)) {
		snprintf(path, sizeof path, "/v1/agent/service/deregister/s%d", index);
		if (succeeds(token, path, "") && !is_intruder)
			*program = (struct record){0};
	} else {
		snprintf(path, sizeof path, "/v1/agent/check/update/c%d", index);
		snprintf(body, sizeof body, "{'Status':'%s'}", synod_health_name(status));
		assert_true(succeeds(token, path, body) || is_intruder);
		if (is_intruder)
			return;
		set_status(program, status);
		program->is_status_known = true;
	}
}

/* ---- the faults ---- */

static void
inject_fault(int index)
{
	switch (random_below(&dice, 12)) {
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
	default:
		crash();
		for (int i = 0; i < SERVICES; i++)
			programs[i].is_status_known = false;
	}
}

static void
assert_converges(uint64_t seed)
{
	contact = CONTACT_READY;
	is_lossy = is_full = false;
	for (int second = 0; second < 25; second++) {
		advance(1000);
		serve_some(100);
		assert_null(sent.done);
	}
	assert_true(has_node);
	assert_null(registry->pending);
	for (int i = 0; i < SERVICES; i++) {
		const struct record *wanted = &programs[i], *found = &catalog[i];
		bool has_just_expired = agent.loop.now_ms - wanted->expires_ms < 13000;

		if (found->exists != wanted->exists || found->has_check != wanted->exists ||
		    found->port != wanted->port ||
		    (wanted->is_status_known && !has_just_expired &&
		     status_of(found) != status_of(wanted)))
			fail_msg("seed %d: s%d has port %d and is %s, but should have %d and be %s",
			         (int)seed, i, found->port, synod_health_name(status_of(found)),
			         wanted->port, synod_health_name(status_of(wanted)));
	}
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
		set_up(state);
		for (int step = 1; step <= STEPS; step++) {
			(one_in(3) ? inject_fault
			           : act_as_program)((int)random_below(&dice, SERVICES));
			advance(one_in(4) ? random_below(&dice, 15000) : random_below(&dice, 300));
			serve_some(random_below(&dice, 6));
			if (step % 20 == 0)
				assert_converges(seed);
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
