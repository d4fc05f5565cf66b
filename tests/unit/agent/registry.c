/* The registry against a scripted member. */
#include "tests/support/agent_registry_rig.h"

#define REPORT "/v1/agent/check/update/c"
#define WEB_WITH(options)                                                                          \
	"{'Name':'web','Check':{'CheckID':'c','TCP':'127.0.0.1:1','Interval':'1h'" options "}}"
#define WEB               WEB_WITH(",'Status':'passing'")
#define HAS_WEB(status)   "'Services':['web'],'Checks':{'c':'" status "'}"
#define NO_REMOVALS       "'RemoveServices':[],'RemoveChecks':[]"
#define TTL_WITH(options) "{'Name':'web','Check':{'CheckID':'c','TTL':'30s'" options "}}"
#define TTL               TTL_WITH("")
#define PASS              "/v1/agent/check/pass/c"
#define FAIL              "/v1/agent/check/fail/c"
#define DEREGISTER        "/v1/agent/service/deregister/web"
#define MAINTAIN          "/v1/agent/service/maintenance/web"
#define HEALTH            "/v1/agent/health/service/id/web"
#define BY_NAME           "/v1/agent/health/service/name/web"
#define SERVICE           "/v1/agent/service/web"
#define SERVICES          "/v1/agent/services"
#define CHECKS            "/v1/agent/checks"
#define ONE_MINUTE        ",'DeregisterCriticalServiceAfter':'1m'"

static void
assert_has(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("%s lacks %s", text, part);
}

static void
add(const char *body)
{
	ask("ann", REGISTER, body);
	respond(REGISTER, 200, "");
	assert_int_equal(client.status, 200);
}

static struct entry *
check(void)
{
	return entries_find(&registry->accepted, ENTRY_CHECK, "c");
}

static enum synod_health
result(enum probe_outcome outcome)
{
	monitor_on_result(&check()->monitor, outcome, "output");
	turn();
	return check()->monitor.status;
}

static void
add_passing(const char *body)
{
	add(body);
	result(PROBE_PASSING);
	respond(REPORT, 200, "");
}

/* Send a report or a read, to which a member responds with STATUS.  Returns the client's status. */
static unsigned
relay(const char *token, const char *path, const char *body, unsigned status)
{
	ask(token, path, body);
	end_call(&beside, status, "");
	return client.status;
}

/* A member responds to the read PATH. */
static void
show(const char *token, const char *path, unsigned status, const char *body)
{
	char text[TEXT_SIZE];

	snprintf(text, sizeof text, "%s", body);
	contact = CONTACT_READY;
	ask(token, path, NULL);
	end_call(&beside, status, replace(text, '\'', '"'));
}

/* Send a request during an outage, and return its status. */
static unsigned
ask_alone(const char *token, const char *path, const char *body)
{
	contact = CONTACT_NONE;
	ask(token, path, body);
	if (client.status == 0)
		end_call(beside.done != NULL ? &beside : &sent, LOST, "");
	return client.status;
}

static void
reconnect(const char *held)
{
	contact = CONTACT_READY;
	agent.hooks.on_connected(registry);
	turn();
	list(held);
}

static const char *
problems(void)
{
	struct buffer text = BUFFER_EMPTY;

	text_add(&text, slice_of(""));
	agent.hooks.describe_problems(registry, &text);
	snprintf(why, sizeof why, "%s", (const char *)text.bytes);
	buffer_fini(&text);
	return why;
}

/* ---- tests ---- */

static void
a_refused_registration_is_not_kept(void **state)
{
	(void)state;
	ask("ann", REGISTER, WEB);
	respond(REGISTER, 403, "");
	assert_int_equal(client.status, 403);
	assert_null(check());
}

static void
a_script_from_the_api_is_not_sent(void **state)
{
	(void)state;
	ask("ann", REGISTER, "{'Name':'web','Checks':[{'aRGS':['true'],'Interval':'1s'}]}");
	assert_has(why, "Scripts are disabled");
	ask("ann", "/v1/agent/check/register", "{'Name':'c','Args':['true'],'Interval':'1s'}");
	assert_int_equal(client.status, 400);
	ask("ann", REGISTER, "{'Name':'web','Chek':{'TTL':'1s'}}");
	assert_has(why, "unknown field");
	assert_null(sent.done);
}

static void
thresholds_count_results_in_a_row(void **state)
{
	(void)state;
	add_passing(WEB_WITH(
		",'SuccessBeforePassing':2,'FailuresBeforeWarning':2,'FailuresBeforeCritical':3"));
	assert_int_equal(result(PROBE_SILENT), SYNOD_PASSING);
	assert_null(sent.done);
	assert_int_equal(result(PROBE_SILENT), SYNOD_WARNING);
	assert_int_equal(result(PROBE_BAD_RESPONSE), SYNOD_CRITICAL);
	assert_int_equal(result(PROBE_PASSING), SYNOD_CRITICAL);
	assert_int_equal(result(PROBE_SILENT), SYNOD_CRITICAL);
	assert_int_equal(result(PROBE_SILENT), SYNOD_CRITICAL);
	assert_int_equal(result(PROBE_WARNING), SYNOD_CRITICAL);
	assert_int_equal(result(PROBE_PASSING), SYNOD_PASSING);
	assert_int_equal(result(PROBE_NOT_RUN), SYNOD_CRITICAL);
}

static void
the_latest_status_is_reported_until_it_is_acknowledged(void **state)
{
	(void)state;
	add_passing(WEB);
	list(HAS_WEB("passing") ",'Sequence':900000000000000");
	result(PROBE_SILENT);
	assert_has(sent.body, "'critical','Output':'output','Sequence':900000000000001");
	result(PROBE_PASSING);
	respond(REPORT, 200, "");
	respond(REPORT, LOST, "");
	advance(1000);
	assert_has(sent.body, "'passing','Output':'output','Sequence':900000000000003");
	assert_string_equal(sent.credentials, "ann");
	respond(REPORT, 200, "");
	list(HAS_WEB("passing"));
	assert_null(sent.done);
	list(HAS_WEB("critical"));
	respond(REPORT, 200, "");
}

static void
a_failure_reaches_the_members_although_all_tokens_are_refused(void **state)
{
	(void)state;
	add_passing(WEB);
	result(PROBE_SILENT);
	respond(REPORT, 403, "ACL not found");
	advance(1000);
	respond(SYNC, 403, "ACL not found");
	assert_string_equal(sent.credentials, "");
	assert_has(sent.body, "'Checks':{'c':'critical'}");
}

static void
an_overdue_result_is_not_sent(void **state)
{
	(void)state;
	add_passing(WEB);
	deadlines_remove(&registry->monitors.timers, &check()->monitor.timer);
	advance(2 * 3600000);
	assert_has(sent.body, "'Checks':{}");
	list(HAS_WEB("critical"));
	assert_null(sent.done);
	result(PROBE_PASSING);
	respond(REPORT, 200, "");
}

static void
a_restart_keeps_the_status_and_a_reboot_does_not(void **state)
{
	(void)state;
	add_passing(WEB_WITH(",'FailuresBeforeCritical':2"));
	restart("{}");
	assert_has(sent.body, "'Checks':{}");
	list(HAS_WEB("passing"));
	assert_int_equal(result(PROBE_SILENT), SYNOD_PASSING);
	registry->boot[0] = 'x';
	restart("{}");
	restart("{}"); /* before any member was reached */
	assert_has(sent.body, "'Checks':{'c':'critical'}");
}

static void
whatever_is_missing_returns_with_its_current_status(void **state)
{
	(void)state;
	add_passing(WEB);
	result(PROBE_WARNING);
	respond(REPORT, 200, "");
	node = "removed";
	list(HAS_NOTHING);
	assert_has(sent.body, "'Join':true");
	node = "registered";
	list(HAS_NOTHING);
	assert_string_equal(sent.credentials, "ann");
	assert_has(sent.body, "'Status':'warning'");
	respond(AGAIN, 200, "");
	respond(REPORT, 200, "");
	restart("{}");
	list("'Services':['web'],'Checks':{}");
	assert_has(sent.body, "'Status':'critical'");
	respond(AGAIN, 507, "the secret");
	assert_string_equal(problems(),
	                    "the members refuse service \"web\" with status 507: see the log\n");
	advance(1000);
	respond(AGAIN, 200, "");
	assert_string_equal(problems(), "");
}

static void
a_restore_and_a_leave_lose_nothing(void **state)
{
	(void)state;
	add(WEB);
	generation = "second";
	list(HAS_WEB("passing"));
	restart("{}");
	list(HAS_WEB("passing"));
	respond(AGAIN, 200, "");
	ask("ann", "/v1/agent/leave", "");
	respond("/v1/agent/leave", 200, "");
	assert_int_equal(agent.state, AGENT_STOPPING);
	assert_null(sent.done);
	restart("{}");
	list(HAS_NOTHING);
	respond(AGAIN, 200, "");
}

static void
a_reconnection_is_followed_by_more_syncs(void **state)
{
	(void)state;
	advance(REGISTRY_SYNC_MS - 1);
	assert_null(sent.done);
	reconnect(HAS_NOTHING);
	for (int i = 0; i < 3; i++) {
		advance(1000);
		assert_non_null(sent.done);
		list(HAS_NOTHING);
	}
	advance(REGISTRY_SYNC_MS - 1);
	assert_null(sent.done);
}

static void
a_node_check_has_the_agents_token_and_returns_first(void **state)
{
	(void)state;
	add(WEB);
	restart("{'check':{'name':'disk','ttl':'5s'}}");
	list(HAS_WEB("passing"));
	assert_string_equal(sent.credentials, "own");
	respond("/v1/agent/check/register", 200, "");
	list(HAS_NOTHING);
	respond("/v1/agent/check/register", 200, "");
	respond(AGAIN, 200, "");
	assert_int_equal(ask_alone(NULL, "/v1/agent/check/pass/disk", ""), 500);
}

static void
an_unchanged_registration_causes_no_report(void **state)
{
	(void)state;
	add_passing(WEB);
	add(WEB);
	assert_null(sent.done);
	advance(REGISTRY_RETRY_MS);
	respond(SYNC, LOST, "");
}

static void
a_service_that_stays_critical_is_deregistered(void **state)
{
	(void)state;
	add_passing(WEB_WITH(",'DeregisterCriticalServiceAfter':'1m'"));
	result(PROBE_SILENT);
	respond(REPORT, 200, "");
	advance(59000);
	list(HAS_WEB("critical"));
	assert_non_null(check());
	list(HAS_NOTHING);
	assert_null(check());
	list(HAS_NOTHING);
	add(TTL_WITH(",'DeregisterCriticalServiceAfter':'1m'"));
	relay("ann", PASS, "", 200);
	advance(3600000); /* the agent was paused, so the program could not report */
	list(HAS_WEB("critical"));
	respond(REPORT, 200, "");
	advance(59000);
	list(HAS_WEB("critical"));
	assert_non_null(check());
	list(HAS_WEB("critical"));
	assert_has(sent.body, "'FailedServices':['web'],'RemoveServices':['web']");
}

static void
a_ttl_lasts_through_a_restart_and_then_expires(void **state)
{
	(void)state;
	add(TTL);
	relay("ann", PASS, "", 200);
	relay("bob", FAIL, "", 403);
	restart("{}");
	list(HAS_NOTHING);
	assert_has(sent.body, "'Status':'passing'");
	respond(AGAIN, 200, "");
	assert_false(sent.has_key);
	respond(REPORT, 200, "");
	advance(29000);
	list(HAS_WEB("passing"));
	assert_null(sent.done);
	advance(1000);
	assert_has(sent.body, "'critical','Output':'TTL expired'");
	respond(REPORT, 200, "");
	list(HAS_NOTHING);
	assert_has(sent.body, "'Status':'critical'");
}

static void
after_a_crash_the_members_know_the_ttl_better(void **state)
{
	(void)state;
	add(TTL);
	for (int i = 0; i < 5; i++) {
		relay("ann", PASS, "", 200);
		list(HAS_WEB("passing"));
	}
	crash();
	list(HAS_WEB("passing"));
	assert_null(sent.done);
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 200);
}

static void
a_sync_does_not_overwrite_a_report_in_flight(void **state)
{
	(void)state;
	add(TTL);
	relay("ann", PASS, "", 200);
	ask("ann", FAIL, "");
	list(HAS_WEB("critical"));
	assert_null(sent.done);
	end_call(&beside, 200, "");
	advance(1000);
	assert_null(sent.done);
	list(HAS_WEB("passing"));
	relay("ann", PASS, "", 200);
	respond(REPORT, 200, "");
	assert_has(sent.body, "'passing'");
	respond(REPORT, 200, "");
}

static void
only_the_latest_unexpired_report_is_delivered(void **state)
{
	(void)state;
	add(TTL);
	assert_int_equal(ask_alone("ann", PASS, ""), 200);
	assert_int_equal(ask_alone("ann", REPORT, "{'Status':'warning','Output':'slow'}"), 200);
	assert_int_equal(ask_alone("ann", REPORT, "{'Status':'fine'}"), 500);
	assert_int_equal(ask_alone("bob", PASS, ""), 500);
	crash();
	reconnect(HAS_WEB("critical"));
	assert_has(sent.body, "'warning','Output':'slow'");
	assert_string_equal(sent.credentials, "ann");
	respond(REPORT, 200, "");
	ask_alone("ann", PASS, "");
	advance(30000);
	reconnect(HAS_WEB("warning"));
	assert_has(sent.body, "'critical'");
}

static void
a_pending_id_runs_no_probe_and_blocks_no_other_token(void **state)
{
	(void)state;
	assert_int_equal(ask_alone("eve", REGISTER, WEB), 200);
	assert_int_equal(ask_alone("eve", MAINTAIN "?enable=true", ""), 200);
	advance(1);
	assert_int_equal(ask_alone("ann", REGISTER, TTL), 200);
	assert_int_equal(ask_alone("ann", PASS, ""), 200);
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 200);
	assert_true(deadlines_next(&registry->monitors.timers) == DEADLINE_NEVER);
	assert_has(problems(), "wait for the members: 4");
	crash();
	reconnect(HAS_NOTHING);
	assert_string_equal(sent.credentials, "eve");
	respond(REGISTER "?maintenance=", 403, "");
	assert_string_equal(sent.credentials, "ann");
	assert_has(sent.body, "'Status':'passing'");
	respond(REGISTER, 200, "");
	respond(REPORT, 200, "");
	list(HAS_WEB("passing"));
	assert_null(sent.done);
	assert_string_equal(problems(), "");
}

static void
without_members_only_the_same_token_is_served(void **state)
{
	static const char *const requests[][2] = {
		{"/v1/agent/services", NULL},
		{"/v1/agent/checks", NULL},
		{HEALTH, NULL},
		{"/v1/agent/health/service/name/web", NULL},
		{"/v1/agent/check/register", "{'Name':'d','ServiceID':'web','TTL':'1s'}"},
		{REGISTER, "{'Name':'other','Check':{'CheckID':'c','TTL':'1s'}}"},
		{REGISTER, "{'Name':'web'}"},
		{MAINTAIN "?enable=1", ""},
		{"/v1/agent/check/deregister/c", ""},
		{DEREGISTER, ""},
	};
	static const char page[] = "PUT / HTTP/1.1\r\nHost: a\r\nOrigin: http://a\r\n\r\n";
	const char *reason;

	(void)state;
	add_passing(WEB);
	contact = CONTACT_NONE;
	client.token = "ann";
	head_read(slice_of(page), &client.http.head, &reason);
	agent.hooks.intercept(registry, &client.http);
	turn();
	respond(REGISTER, 500, "");
	assert_int_equal(client.status, 500);
	for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
		assert_int_equal(ask_alone("bob", requests[i][0], requests[i][1]), 500);
		assert_int_equal(ask_alone(NULL, requests[i][0], requests[i][1]), 500);
		assert_int_equal(
			ask_alone("Authorization: Bearer ann", requests[i][0], requests[i][1]),
			200);
	}
}

static void
local_health_includes_the_node_and_drains(void **state)
{
	(void)state;
	add_passing(WEB);
	list(HAS_WEB("passing") ",'Maintenance':{'':'reboot'}");
	assert_int_equal(ask_alone("ann", HEALTH "?format=text", NULL), 503);
	assert_string_equal(why, "maintenance");
	reconnect(HAS_WEB("passing"));
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 200);
	ask_alone("ann", "/v1/agent/checks?filter=Status!=passing", NULL);
	assert_string_equal(why, "{}");
	reconnect(HAS_WEB("passing"));
	ask("bob", "/v1/agent/check/register", "{'Name':'disk','TTL':'1s'}");
	respond(client.path, 200, "");
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 503);
	assert_null(strstr(why, "disk"));
}

static void
checks_run_after_a_start_without_members(void **state)
{
	(void)state;
	add(WEB);
	contact = CONTACT_NONE;
	restart("{}");
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 503);
	assert_non_null(check()->monitor.all);
	result(PROBE_PASSING);
	assert_int_equal(ask_alone("ann", HEALTH, NULL), 200);
}

static void
maintenance_is_delivered_once(void **state)
{
	(void)state;
	add(TTL);
	assert_int_equal(ask_alone("ann", "/v1/agent/maintenance?enable=true", ""), 500);
	assert_int_equal(ask_alone("own", "/v1/agent/maintenance?enable=false", ""), 200);
	assert_int_equal(ask_alone("ann", MAINTAIN "?enable=maybe", ""), 500);
	assert_int_equal(ask_alone("ann", MAINTAIN "?enable=true&reason=repair", ""), 200);
	crash();
	reconnect(HAS_NOTHING);
	assert_string_equal(sent.credentials, "own");
	respond("/v1/agent/maintenance?enable=false", 200, "");
	respond(AGAIN "&maintenance=repair", 200, "");
	respond(MAINTAIN "?enable=true&reason=repair", 200, "");
	crash();
	list(HAS_WEB("critical"));
	assert_null(sent.done);
}

#define PLAIN        "{'Name':'web'}"
#define HAS_PLAIN    "'Services':['web'],'Checks':{}"
#define BOTH_DRAINED HAS_PLAIN ",'Maintenance':{'':'disk','web':'repair'}"

static void
a_removed_host_returns_with_its_drains(void **state)
{
	(void)state;
	add(PLAIN);
	list(BOTH_DRAINED);
	node = "removed";
	list(HAS_NOTHING);
	assert_has(sent.body, "'Join':true,'Maintenance':'disk'");
	restart("{}");
	assert_has(sent.body, "'Join':true,'Maintenance':'disk'");
	node = "registered";
	list(HAS_NOTHING ",'Maintenance':{'':'disk'}");
	respond(AGAIN "&maintenance=repair", 200, "");
	respond(MAINTAIN "?enable=true&reason=repair", 200, "");
	assert_null(sent.done);
}

static void
an_undrain_or_a_leave_ends_the_stored_drains(void **state)
{
	(void)state;
	add(PLAIN);
	for (int leaves = 0; leaves < 2; leaves++) {
		list(BOTH_DRAINED);
		if (leaves) {
			ask("ann", "/v1/agent/leave", "");
			respond("/v1/agent/leave", 200, "");
		} else {
			restart("{}");
			list(HAS_PLAIN);
			assert_null(sent.done);
		}
		restart("{}");
		assert_null(strstr(sent.body, "Maintenance"));
		list(HAS_NOTHING);
		respond(AGAIN, 200, "");
		assert_null(sent.done);
	}
}

static void
a_restore_changes_no_drain_that_the_agent_knows(void **state)
{
	(void)state;
	add(PLAIN);
	list(BOTH_DRAINED);
	restart("{}");
	ensemble = "second";
	list(HAS_PLAIN);
	respond("/v1/agent/maintenance?enable=true&reason=disk", 200, "");
	respond(MAINTAIN "?enable=true&reason=repair", 200, "");
	list(HAS_PLAIN);
	ensemble = "third";
	list(BOTH_DRAINED);
	respond("/v1/agent/maintenance?enable=false", 200, "");
	respond(MAINTAIN "?enable=false", 200, "");
	restart("{}");
	ensemble = "fourth"; /* an operator may have drained them since the restore */
	list(BOTH_DRAINED);
	assert_null(sent.done);
}

static void
a_refused_change_leaves_the_previous_definition(void **state)
{
	(void)state;
	add(WEB);
	ask("bob", REGISTER, "{'Name':'web','Port':2}");
	respond(REGISTER, LOST, "");
	assert_int_equal(client.status, 500);
	assert_null(strstr(sent.body, "Port"));
	respond(AGAIN, 200, "");
	ask_alone("ann", AGAIN, "{'Name':'web','Port':3}");
	reconnect(HAS_WEB("passing"));
	assert_has(sent.body, "'Port':3");
	respond(AGAIN, 400, "");
	assert_non_null(check());
}

static void
a_service_is_never_left_without_its_check(void **state)
{
	(void)state;
	add(WEB);
	list("'Services':['web'],'Checks':{'other':'passing'}");
	respond(AGAIN, 403, "");
	list("'Services':['web'],'Checks':{'other':'passing'}");
	assert_has(sent.body, "'RemoveServices':['web'],'RemoveChecks':[]");
}

static void
another_users_deregistration_counts_only_if_it_had_an_effect(void **state)
{
	(void)state;
	add(WEB);
	for (int is_allowed = 0; is_allowed < 2; is_allowed++) {
		ask("bob", DEREGISTER, "");
		list(HAS_NOTHING);
		respond(AGAIN, 200, "");
		respond(DEREGISTER, 200, "");
		assert_has(sent.body, NO_REMOVALS);
		list(is_allowed ? HAS_NOTHING : HAS_WEB("passing"));
		assert_int_equal(check() == NULL, is_allowed);
		if (is_allowed)
			list(HAS_NOTHING);
		assert_int_equal(client.status, 200);
	}
}

static void
a_stored_deregistration_precedes_a_later_registration(void **state)
{
	(void)state;
	add(WEB);
	assert_int_equal(ask_alone("ann", DEREGISTER, ""), 200);
	assert_int_equal(ask_alone("ann", REGISTER, WEB), 200);
	crash();
	reconnect(HAS_WEB("passing"));
	assert_has(sent.body, "'RemoveServices':['web']");
	list(HAS_NOTHING);
	respond(REGISTER, 200, "");
}

static void
a_files_old_check_stays_until_the_new_definition_is_accepted(void **state)
{
	(void)state;
	restart("{'service':" WEB "}");
	list(HAS_NOTHING);
	respond(REGISTER, 200, "");
	restart("{'service':{'name':'web','check':{'ttl':'5s'}}}");
	assert_has(sent.body, NO_REMOVALS);
	list(HAS_WEB("passing"));
	respond(REGISTER, 403, "");
	assert_non_null(check());
	advance(1000);
	respond(REGISTER, 200, "");
	assert_has(sent.body, "'RemoveChecks':['c']");
	restart("{}");
	assert_has(sent.body, "'FailedServices':[],'RemoveServices':['web']");
}

static void
files_must_not_share_a_check_id(void **state)
{
	(void)state;
	assert_false(restart("{'service':" WEB ",\n'check':{'name':'c','ttl':'5s'}}"));
	assert_has(why, "a.json:2");
}

static void
disk_errors_are_not_hidden(void **state)
{
	(void)state;
	remove(state_path);
	assert_int_equal(mkdir(state_path, 0700), 0);
	ask("ann", REGISTER, WEB);
	respond(REGISTER, 200, "");
	assert_int_equal(client.status, 500);
	assert_has(why, "cannot write");
	rmdir(state_path);
	advance(REGISTRY_SYNC_MS);
	assert_int_equal(access(state_path, R_OK), 0);
	registry_close(registry);
	registry = NULL;
	assert_int_equal(truncate(state_path, 100), 0);
	assert_false(restart("{}"));
	assert_has(why, "damaged");
	assert_int_equal(truncate(state_path, 0), 0);
	assert_true(restart("{}"));
}

static void
the_queue_and_the_table_have_limits(void **state)
{
	(void)state;
	struct definition_error error;

	for (int i = 0; i < 4095; i++) {
		cJSON *body = cJSON_CreateObject();

		snprintf(why, sizeof why, "s%d", i);
		cJSON_AddStringToObject(body, "Name", why);
		assert_non_null(
			entries_add(&registry->accepted, ENTRY_SERVICE, body, NULL, NULL, &error));
		cJSON_Delete(body);
	}
	ask("ann", REGISTER, WEB);
	assert_has(why, "at most 4096");
	assert_int_equal(ask_alone("ann", REGISTER, "{'Name':'last'}"), 200);
	assert_int_equal(ask_alone("ann", REGISTER, "{'Name':'excess'}"), 200);
	contact = CONTACT_READY;
	registry->sync.has_failed = false;
	registry->review_ms = 0;
	turn();
	respond(REGISTER, 200, "");
	assert_null(registry->pending);
	for (int i = 0; i <= 1025; i++) {
		ask("ann", "/v1/agent/reload", "");
		assert_int_equal(client.status, i < 1025 ? 0 : 429);
	}
}

static void
the_members_get_a_margin_and_no_period(void **state)
{
	(void)state;
	ask("ann", REGISTER, TTL_WITH(",'deregister_critical_service_after':'1m'"));
	assert_has(sent.body, "'TTL':'32000ms'");
	assert_null(strstr(sent.body, "1m"));
	respond(REGISTER, 200, "");
	restart("{}");
	list(HAS_NOTHING);
	assert_has(sent.body, "'TTL':'32000ms'");
	assert_null(strstr(sent.body, "1m"));
	respond(AGAIN, 200, "");
	ask("ann", "/v1/agent/check/register", "{'Name':'long','ttl':'240h'}");
	assert_has(sent.body, "'TTL':'864002000ms'");
}

static void
an_unanswered_report_goes_to_a_second_member(void **state)
{
	(void)state;
	add(TTL);
	ask("bob", PASS, "");
	advance(REGISTRY_DUPLICATE_MS - 1);
	assert_null(duplicate.done);
	advance(1);
	assert_string_equal(duplicate.credentials, "bob");
	end_call(&duplicate, 200, "");
	assert_int_equal(client.status, 200);
	assert_null(beside.done);
	ask("ann", PASS, "");
	end_call(&beside, LOST, "");
	assert_int_equal(client.status, 0);
	end_call(&duplicate, 403, "");
	assert_int_equal(client.status, 403);
	ask("bob", PASS, "");
	advance(REGISTRY_DUPLICATE_MS);
	end_call(&duplicate, LOST, "");
	advance(REGISTRY_DUPLICATE_MS);
	assert_null(duplicate.done);
	end_call(&beside, 200, "");
	assert_int_equal(client.status, 200);
	ask("ann", MAINTAIN "?enable=true", "");
	ask("ann", HEALTH, NULL);
	advance(REGISTRY_DUPLICATE_MS);
	assert_null(duplicate.done);
}

static void
a_newer_report_ends_one_that_waits(void **state)
{
	(void)state;
	add(TTL);
	client.responses = 0;
	ask("ann", FAIL, "");
	advance(REGISTRY_DUPLICATE_MS - 1);
	ask("ann", PASS, "");
	advance(1);
	assert_null(duplicate.done);
	end_call(&later, 200, "");
	assert_null(beside.done);
	assert_int_equal(client.responses, 2);
	assert_has(sent.body, "'passing'");
}

static void
a_registration_restarts_the_period_and_a_reload_does_not(void **state)
{
	static const char check_with_period[] =
		"{'Name':'c','ServiceID':'web','TTL':'1s'" ONE_MINUTE "}";

	(void)state;
	add("{'Name':'web'}");
	ask("ann", "/v1/agent/check/register", check_with_period);
	respond(client.path, 200, "");
	advance(50000);
	list(HAS_WEB("critical"));
	add("{'Name':'web'}");
	advance(50000);
	list(HAS_WEB("critical"));
	assert_non_null(check());
	assert_int_equal(ask_alone("ann", "/v1/agent/check/register", check_with_period), 200);
	advance(59000);
	reconnect(HAS_WEB("critical"));
	respond(client.path, 200, "");
	list(HAS_WEB("critical"));
	assert_null(check());

	struct agent_config config;
	char file[] = "{'service':" TTL_WITH(ONE_MINUTE) "}";

	assert_true(agent_config_parse("a.json", slice_of(replace(file, '\'', '"')), &config, why));
	list(HAS_NOTHING);
	for (int i = 0; i < 2; i++) {
		assert_true(files_apply(registry, &config, why));
		turn();
		list(i == 0 ? HAS_NOTHING : HAS_WEB("critical"));
		respond(REGISTER, 200, "");
		advance(30000);
		list(HAS_WEB("critical"));
	}
	agent_config_fini(&config);
	assert_null(check());
}

static void
changes_are_stored_while_the_name_is_in_conflict(void **state)
{
	static const char *const changes[][2] = {{REGISTER, "{'Name':'old'}"},
	                                         {"/v1/agent/service/deregister/old", ""},
	                                         {REGISTER, TTL},
	                                         {PASS, ""},
	                                         {MAINTAIN "?enable=true", ""}};

	(void)state;
	for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
		ask("ann", changes[i][0], changes[i][1]);
		end_call(beside.done != NULL ? &beside : &sent, 409, "in use");
		assert_int_equal(client.status, 200);
	}
	assert_int_equal(relay("bob", PASS, "", 409), 409);
	advance(1000);
	respond(SYNC, 409, "in use");
	list(HAS_NOTHING);
	assert_has(sent.body, "'Status':'passing'");
	respond(REGISTER "?maintenance=", 200, "");
	respond(REPORT, 200, "");
	respond(MAINTAIN "?enable=true&reason=", 200, "");
	assert_null(registry->pending);
}

static void
a_token_reads_what_a_member_has_shown_it(void **state)
{
	static const struct {
		const char *path, *shown;
		unsigned status; /* of the response that hides the service */
		const char *hidden;
	} reads[] = {
		{SERVICES, "{'web':{'ID':'web','Service':'web'}}", 200, "{}"},
		{CHECKS, "{'c':{'ServiceID':'web','ServiceName':'web'}}", 200, "{}"},
		{BY_NAME, "[{'Service':{'ID':'web','Service':'web'}}]", 404, "[]"},
		{HEALTH "?format=text", "passing", 404, "not found"},
		{SERVICE, "{}", 404, "unknown service ID"},
		{HEALTH, "{}", 403, "Permission denied"},
	};

	(void)state;
	add_passing(WEB);
	add("{'Name':'secret'}");
	for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
		show("bob", reads[i].path, 200, reads[i].shown);
		show("bob", SERVICES "?filter=Port==1", 200, "{}");
		assert_int_equal(ask_alone("bob", BY_NAME, NULL), 200);
		assert_has(why, "'CheckID':'c'");
		assert_int_equal(ask_alone("bob", SERVICES, NULL), 200);
		assert_null(strstr(why, "secret"));
		assert_int_equal(ask_alone("eve", BY_NAME, NULL), 500);
		assert_int_equal(ask_alone("bob", SERVICE, NULL), 200);
		assert_ptr_equal(strstr(why, "{'ID':'web',"), why);
		assert_has(why, "'ContentHash':'");
		assert_int_equal(ask_alone("bob", "/v1/agent/service/secret", NULL), 500);
		assert_int_equal(ask_alone("bob", DEREGISTER, ""), 500);
		show("bob", reads[i].path, reads[i].status, reads[i].hidden);
		assert_int_equal(ask_alone("bob", BY_NAME, NULL), 500);
	}
	show("bob", HEALTH, 429, ""); /* a busy member */
	assert_int_equal(ask_alone("bob", HEALTH, NULL), 500);
	show("bob", HEALTH, 429, "{}");
	contact = CONTACT_READY;
	assert_int_equal(relay("bob", PASS, "", 403), 403);
	assert_int_equal(ask_alone("bob", HEALTH, NULL), 200);
	assert_int_equal(ask_alone("ann", DEREGISTER, ""), 200);
	assert_int_equal(ask_alone("ann", REGISTER, "{'Name':'other','ID':'web'}"), 200);
	assert_int_equal(ask_alone("bob", HEALTH, NULL), 500);
}

static void
a_ttl_does_not_run_while_its_report_waits_for_hung_members(void **state)
{
	(void)state;
	add(TTL);
	assert_int_equal(relay("ann", PASS, NULL, 200), 200);
	ask("ann", PASS, NULL);
	agent.loop.now_ms += 40000;
	contact = CONTACT_NONE;
	ask("ann", BY_NAME "?format=text", NULL);
	assert_string_equal(why, "passing");
	end_call(&beside, LOST, "");
	advance(29000);
	assert_int_equal(ask_alone("ann", BY_NAME "?format=text", NULL), 200);
	advance(1000);
	assert_int_equal(ask_alone("ann", BY_NAME "?format=text", NULL), 503);
}

static void
a_delayed_read_is_answered_and_a_later_refusal_counts(void **state)
{
	(void)state;
	add_passing(WEB);
	for (unsigned refusal = 403; refusal <= 404; refusal++) {
		show("bob", BY_NAME "?format=text", 200, "passing");
		client.responses = 0;
		ask("bob", BY_NAME "?format=text", NULL);
		advance(REGISTRY_DUPLICATE_MS - 1);
		assert_int_equal(client.status, 0);
		advance(1);
		assert_string_equal(why, "passing");
		/* The connection has gone on to another request. */
		ask("eve", SERVICE, NULL);
		advance(REGISTRY_DUPLICATE_MS);
		end_call(&beside, refusal, "no");
		assert_int_equal(client.responses, 1);
		end_call(&later, LOST, "");
		assert_int_equal(client.status, 500);
		assert_int_equal(ask_alone("bob", BY_NAME "?format=text", NULL), 500);
	}
	contact = CONTACT_READY;
	ask("ann", SERVICE, NULL);
	advance(REGISTRY_DUPLICATE_MS);
	assert_int_equal(client.status, 200);
	assert_int_equal(registry->requests.answered, 1);
	restart("{}");
	assert_int_equal(client.status, 200);
}

static void
a_balancer_follows_a_task_that_restarts_during_an_outage(void **state)
{
	(void)state;
	add_passing(WEB);
	show(NULL, BY_NAME "?format=text", 503, "critical");
	assert_int_equal(ask_alone(NULL, BY_NAME, NULL), 500);
	assert_int_equal(ask_alone("ann", DEREGISTER, ""), 200);
	assert_int_equal(ask_alone("eve", REGISTER, "{'Name':'web'}"), 200);
	assert_int_equal(ask_alone(NULL, BY_NAME "?format=text", NULL), 500);
	assert_int_equal(ask_alone("ann", REGISTER, WEB), 200);
	crash();
	assert_int_equal(ask_alone(NULL, BY_NAME "?format=text", NULL), 503);
	struct monitor *monitor = &pending_find(registry, "ann", ENTRY_CHECK, "c")->monitor;

	assert_non_null(monitor->all);
	monitor_on_result(monitor, PROBE_PASSING, "");
	assert_int_equal(ask_alone(NULL, BY_NAME "?format=text", NULL), 200);
	reconnect(HAS_NOTHING);
	respond(REGISTER, 403, "");
	assert_has(sent.body, "'Status':'passing'");
	respond(REGISTER, 200, "");
	assert_true(monitor_is_current(&check()->monitor));
}

static void
a_refusal_ends_the_pending_probes_of_a_token(void **state)
{
	(void)state;
	add("{'Name':'first'}");
	assert_int_equal(ask_alone("ann", REGISTER, WEB), 200);
	struct monitor *monitor = &pending_find(registry, "ann", ENTRY_CHECK, "c")->monitor;

	show("ann", SERVICES, 403, "Permission denied");
	assert_non_null(monitor->all);
	show("ann", SERVICES, 403, "ACL not found");
	assert_null(monitor->all);
}

static void
a_second_token_delivers_its_own_report(void **state)
{
	(void)state;
	add(TTL);
	relay("bob", FAIL, "", 200);
	assert_int_equal(ask_alone("bob", PASS, ""), 200);
	crash();
	reconnect(HAS_NOTHING);
	assert_has(sent.body, "'Status':'critical'");
	respond(AGAIN, 200, "");
	assert_string_equal(sent.credentials, "bob");
	assert_has(sent.body, "'passing'");
	respond(REPORT, 200, "");
	for (int is_hidden = 0; is_hidden < 2; is_hidden++) {
		relay("bob", FAIL, "", 200);
		assert_int_equal(ask_alone("bob", PASS, ""), 200);
		reconnect(HAS_WEB("critical"));
		if (is_hidden) {
			respond(REPORT, 500, "CheckID c does not have associated TTL");
			list(HAS_WEB("critical"));
		}
		respond(REPORT, is_hidden ? 500 : 403, "CheckID c does not have associated TTL");
		list(HAS_WEB("critical"));
		assert_null(sent.done);
		assert_int_equal(ask_alone("bob", PASS, ""), 500);
		assert_int_equal(ask_alone("ann", HEALTH, NULL), 503);
		contact = CONTACT_READY;
	}
}

static void
the_permission_that_was_confirmed_longest_ago_is_dropped(void **state)
{
	const struct permission used = {"ann", PERMISSION_READ, "web", "used"};
	const struct permission idle = {"ann", PERMISSION_READ, "web", "idle"};
	struct permissions *table = &registry->permissions;

	(void)state;
	permissions_set(table, used, true);
	permissions_set(table, idle, true);
	permissions_set(table, used, true);
	for (int i = 1; i < PERMISSIONS_MAX; i++) {
		snprintf(why, sizeof why, "%d", i);
		permissions_set(table, (struct permission){why, PERMISSION_READ, "web", "used"},
		                true);
	}
	assert_int_equal(table->by_key.count, PERMISSIONS_MAX);
	assert_true(permissions_have(table, used));
	assert_false(permissions_have(table, idle));
}

static void
a_report_reaches_a_third_member_while_two_hang(void **state)
{
	(void)state;
	has_third_member = true;
	add(TTL);
	ask("ann", PASS, "");
	advance(REGISTRY_DUPLICATE_MS);
	advance(REGISTRY_DUPLICATE_MS);
	assert_non_null(beside.done);
	assert_non_null(duplicate.done);
	end_call(&third, 200, "");
	assert_int_equal(client.status, 200);
	assert_null(beside.done);
	assert_null(duplicate.done);
}

/* Let time pass with syncs, after which the agent has sent nothing. */
static void
stay_quiet(unsigned seconds, const char *held)
{
	for (unsigned i = 0; i < seconds; i++) {
		advance(1000);
		if (sent.done != NULL)
			list(held);
		assert_null(sent.done);
	}
}

static void
expect_failure_report(void)
{
	assert_has(sent.body, "'Status':'critical'");
	respond(REPORT, 200, "");
	stay_quiet(60, HAS_WEB("critical"));
}

static void
a_program_that_stops_reporting_is_critical(void **state)
{
	(void)state;
	add(TTL);
	relay("ann", PASS, "", 200);
	stay_quiet(31, HAS_WEB("passing"));
	advance(1000);
	expect_failure_report();
}

static void
a_program_is_not_overdue_for_the_time_that_it_waited(void **state)
{
	(void)state;
	add(TTL);
	for (unsigned status = 200; status <= 429; status += 229) {
		relay("ann", PASS, "", 200);
		stay_quiet(29, HAS_WEB("passing"));
		ask("ann", PASS, "");
		stay_quiet(20, HAS_WEB("critical"));
		end_call(&beside, status, "");
		stay_quiet(31, status == 200 ? HAS_WEB("passing") : HAS_WEB("critical"));
		advance(1000);
		expect_failure_report();
	}
}

static void
a_stored_report_lasts_from_its_response(void **state)
{
	(void)state;
	add(TTL);
	advance(REGISTRY_SYNC_MS); /* the sync hangs, and the report waits behind it */
	contact = CONTACT_NONE;
	ask("ann", PASS, "");
	advance(31000);
	assert_int_equal(client.status, 0);
	contact = CONTACT_READY;
	list(HAS_WEB("critical"));
	assert_has(sent.body, "'passing'");
	respond(REPORT, 200, "");
	assert_int_equal(client.status, 200);
	assert_int_equal(entry_status(check(), agent.loop.now_ms + 29000).status, SYNOD_PASSING);
}

static void
a_registration_gives_the_program_another_ttl(void **state)
{
	(void)state;
	add(TTL);
	relay("ann", PASS, "", 200);
	stay_quiet(25, HAS_WEB("passing"));
	add(TTL);
	stay_quiet(31, HAS_WEB("passing"));
	advance(1000);
	expect_failure_report();
}

static void
a_program_that_never_reports_to_this_agent_is_critical_once_its_ttl_has_expired(void **state)
{
	(void)state;
	add(TTL_WITH(",'Status':'passing'"));
	stay_quiet(90, HAS_WEB("passing")); /* it reports to the members directly */
	list(HAS_WEB("critical"));
	expect_failure_report();
}

static void
a_program_gets_a_whole_ttl_after_the_agents_restart(void **state)
{
	(void)state;
	add(TTL);
	for (int is_killed = 0; is_killed < 2; is_killed++) {
		relay("ann", FAIL, "", 200);
		relay("ann", PASS, "", 200);
		agent.loop.now_ms += 60000;
		if (is_killed)
			crash();
		else
			restart("{}");
		list(HAS_WEB("critical"));
		stay_quiet(31, HAS_WEB("critical"));
		list(HAS_WEB("critical"));
		expect_failure_report();
	}
}

static void
the_permissions_of_a_deregistered_instance_are_forgotten(void **state)
{
	(void)state;
	add("{'Name':'stays'}");
	show("bob", "/v1/agent/service/stays", 200, "{}");
	size_t before = registry->permissions.by_key.count;

	add(TTL);
	relay("bob", PASS, "", 200);
	show("bob", BY_NAME "?format=text", 200, "passing");
	show("bob", SERVICE, 200, "{}");
	list("'Services':['stays','web'],'Checks':{'c':'passing'}");
	assert_int_equal(registry->permissions.by_key.count, before + 4);
	ask("ann", DEREGISTER, "");
	respond(DEREGISTER, 200, "");
	list("'Services':['stays'],'Checks':{}");
	advance(1000);
	crash();
	assert_int_equal(registry->permissions.by_key.count, before);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_refused_registration_is_not_kept),
		TEST(a_script_from_the_api_is_not_sent),
		TEST(thresholds_count_results_in_a_row),
		TEST(the_latest_status_is_reported_until_it_is_acknowledged),
		TEST(a_failure_reaches_the_members_although_all_tokens_are_refused),
		TEST(an_overdue_result_is_not_sent),
		TEST(a_restart_keeps_the_status_and_a_reboot_does_not),
		TEST(whatever_is_missing_returns_with_its_current_status),
		TEST(a_restore_and_a_leave_lose_nothing),
		TEST(a_reconnection_is_followed_by_more_syncs),
		TEST(a_node_check_has_the_agents_token_and_returns_first),
		TEST(an_unchanged_registration_causes_no_report),
		TEST(a_service_that_stays_critical_is_deregistered),
		TEST(a_ttl_lasts_through_a_restart_and_then_expires),
		TEST(after_a_crash_the_members_know_the_ttl_better),
		TEST(a_sync_does_not_overwrite_a_report_in_flight),
		TEST(only_the_latest_unexpired_report_is_delivered),
		TEST(a_pending_id_runs_no_probe_and_blocks_no_other_token),
		TEST(without_members_only_the_same_token_is_served),
		TEST(local_health_includes_the_node_and_drains),
		TEST(checks_run_after_a_start_without_members),
		TEST(maintenance_is_delivered_once),
		TEST(a_removed_host_returns_with_its_drains),
		TEST(an_undrain_or_a_leave_ends_the_stored_drains),
		TEST(a_restore_changes_no_drain_that_the_agent_knows),
		TEST(a_refused_change_leaves_the_previous_definition),
		TEST(a_service_is_never_left_without_its_check),
		TEST(another_users_deregistration_counts_only_if_it_had_an_effect),
		TEST(a_stored_deregistration_precedes_a_later_registration),
		TEST(a_files_old_check_stays_until_the_new_definition_is_accepted),
		TEST(files_must_not_share_a_check_id),
		TEST(disk_errors_are_not_hidden),
		TEST(the_queue_and_the_table_have_limits),
		TEST(the_members_get_a_margin_and_no_period),
		TEST(an_unanswered_report_goes_to_a_second_member),
		TEST(a_newer_report_ends_one_that_waits),
		TEST(a_registration_restarts_the_period_and_a_reload_does_not),
		TEST(changes_are_stored_while_the_name_is_in_conflict),
		TEST(a_token_reads_what_a_member_has_shown_it),
		TEST(a_ttl_does_not_run_while_its_report_waits_for_hung_members),
		TEST(a_delayed_read_is_answered_and_a_later_refusal_counts),
		TEST(a_balancer_follows_a_task_that_restarts_during_an_outage),
		TEST(a_refusal_ends_the_pending_probes_of_a_token),
		TEST(a_second_token_delivers_its_own_report),
		TEST(the_permission_that_was_confirmed_longest_ago_is_dropped),
		TEST(a_report_reaches_a_third_member_while_two_hang),
		TEST(a_program_that_stops_reporting_is_critical),
		TEST(a_program_is_not_overdue_for_the_time_that_it_waited),
		TEST(a_stored_report_lasts_from_its_response),
		TEST(a_registration_gives_the_program_another_ttl),
		TEST(a_program_that_never_reports_to_this_agent_is_critical_once_its_ttl_has_expired),
		TEST(a_program_gets_a_whole_ttl_after_the_agents_restart),
		TEST(the_permissions_of_a_deregistered_instance_are_forgotten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
