/* The registry against a scripted member: this file replaces the forwarder, and sets the clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/agent/registry/state.h"
#include "server/gateway/consul_format/machine.h"
#include "shared/base/check.h"
#include "tests/support/scratch.h"

/* JSON has apostrophes in place of quotes. */
#define REGISTER "/v1/agent/service/register"
#define AGAIN    REGISTER "?replace-existing-checks"
#define REPORT   "/v1/agent/check/update/c"
#define SYNC     "/v1/agent/sync"
#define WEB_WITH(options)                                                                          \
	"{'Name':'web','Check':{'CheckID':'c','TCP':'127.0.0.1:1','Interval':'1h'" options "}}"
#define WEB             WEB_WITH(",'Status':'passing'")
#define HAS_WEB(status) "'Services':['web'],'Checks':{'c':'" status "'}"
#define HAS_NOTHING     "'Services':[],'Checks':{}"
#define NO_REMOVALS     "'RemoveServices':[],'RemoveChecks':[]"
#define LOST            0 /* in place of a status */
#define DAY_MS          86400000
#define TEXT_SIZE       2048

static struct call {
	char target[TEXT_SIZE], credentials[TEXT_SIZE], body[TEXT_SIZE];
	call_done *done;
	void *context;
} sent;

static struct {
	struct agent_request http;
	char path[TEXT_SIZE], body[TEXT_SIZE];
	const char *token;
	unsigned status;
} client;

static struct agent agent;
static struct registry *registry;
static char directory[256], state_path[300], why[AGENT_WHY_SIZE];
static const char *generation, *node;

static char *
replace(char *text, char from, char to)
{
	for (char *c = text; (c = strchr(c, from)) != NULL;)
		*c = to;
	return text;
}

/* ---- the forwarder ---- */

struct call *
call_start(struct agent *own_agent, const struct call_options *options, call_done *done,
           void *context)
{
	(void)own_agent;
	assert_null(sent.done);
	sent = (struct call){.done = done, .context = context};
	snprintf(sent.target, TEXT_SIZE, "%s", options->target);
	snprintf(sent.credentials, TEXT_SIZE, "%s",
	         options->credentials != NULL ? options->credentials : "");
	memcpy(sent.body, options->body.bytes, options->body.size);
	replace(sent.body, '"', '\'');
	return &sent;
}

void
call_cancel(struct call *call)
{
	if (call != NULL)
		call->done = NULL;
}

char *
call_credentials(const char *token)
{
	return strdup(token);
}

void
call_escape(struct buffer *target, const char *text)
{
	buffer_append(target, text, strlen(text));
}

char *
agent_request_parameter(const struct agent_request *request, const char *name)
{
	return strstr(request->path, name) != NULL ? strdup("") : NULL;
}

char *
agent_request_credentials(const struct agent_request *request)
{
	(void)request;
	return strdup(client.token);
}

struct call *
agent_request_relay(struct agent_request *request, const char *fields, struct slice body,
                    call_done *done, void *context)
{
	return call_start(
		&agent,
		&(struct call_options){METHOD_PUT, request->path, client.token, fields, body}, done,
		context);
}

void
agent_request_respond(struct agent_request *request, unsigned status, const char *text)
{
	(void)request;
	client.status = status;
	snprintf(why, sizeof why, "%s", text);
}

void
agent_request_pass(struct agent_request *request, const struct call_response *response)
{
	agent_request_respond(request, response->status, "");
}

/* ---- helpers ---- */

static void
turn(void)
{
	do {
		store_wait(registry);
		agent.hooks.turn(registry);
	} while (registry->store.write != NULL);
}

static void
advance(uint64_t milliseconds)
{
	agent.loop.now_ms += milliseconds;
	turn();
}

static void
assert_has(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("%s lacks %s", text, part);
}

static void
respond(const char *target, unsigned status, const char *body)
{
	call_done *done = sent.done;

	CHECK(done != NULL);
	assert_string_equal(sent.target, target);
	sent.done = NULL;
	done(sent.context,
	     &(struct call_response){status == LOST ? CALL_LOST : CALL_ANSWERED,
	                             status == LOST ? 500 : status, NULL, slice_of(body)});
	turn();
}

static void
list(const char *held)
{
	char body[TEXT_SIZE];

	if (sent.done == NULL)
		advance(REGISTRY_SYNC_MS);
	snprintf(body, sizeof body, "{'Generation':'%s','Node':'%s','CheckNetworks':'any',%s}",
	         generation, node, held);
	respond(SYNC, 200, replace(body, '\'', '"'));
}

static void
ask(const char *token, const char *path, const char *body)
{
	snprintf(client.path, TEXT_SIZE, "%s", path);
	snprintf(client.body, TEXT_SIZE, "%s", body);
	client.http =
		(struct agent_request){.head.method = METHOD_PUT,
	                               .path = client.path,
	                               .body = {.bytes = (uint8_t *)replace(client.body, '\'', '"'),
	                                        .size = strlen(body)}};
	client.token = token;
	client.status = 0;
	assert_true(agent.hooks.intercept(registry, &client.http));
	turn();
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

/* FILE is the text of the only configuration file.  No check ever runs by itself. */
static bool
restart(const char *file)
{
	struct agent_config config;
	char text[TEXT_SIZE];

	agent.state = AGENT_STOPPING;
	registry_close(registry);
	agent.state = AGENT_RUNNING;
	snprintf(text, sizeof text, "%s", file);
	assert_true(agent_config_parse("a.json", slice_of(replace(text, '\'', '"')), &config, why));
	registry = registry_open(&agent, &config, why);
	agent_config_fini(&config);
	if (registry == NULL)
		return false;
	registry->monitors.last_start_ms = UINT64_MAX / 2;
	turn();
	return true;
}

static int
set_up(void **state)
{
	(void)state;
	snprintf(directory, sizeof directory, "%s/registry-XXXXXX", scratch_root());
	agent = (struct agent){.data = mkdtemp(directory), .credentials = strdup("own")};
	snprintf(state_path, sizeof state_path, "%s/registrations.json", directory);
	event_loop_init(&agent.loop, false);
	generation = "first";
	node = "registered";
	restart("{}");
	list(HAS_NOTHING);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	registry_close(registry);
	registry = NULL;
	event_loop_fini(&agent.loop);
	free(agent.credentials);
	remove(state_path);
	return rmdir(directory);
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
a_removal_is_final(void **state)
{
	(void)state;
	add(WEB);
	list(HAS_NOTHING);
	add(WEB);
	restart("{}");
	list(HAS_NOTHING);
	assert_null(check());
	generation = "second";
	list(HAS_NOTHING);
	assert_null(sent.done);
	assert_null(check());
}

static void
assert_registers_again(void)
{
	list(HAS_NOTHING);
	restart("{}");
	list(HAS_NOTHING);
	assert_string_equal(sent.credentials, "ann");
	assert_has(sent.body, "'CheckID':'c'");
	assert_null(strstr(sent.body, "passing"));
	respond(AGAIN, 200, "");
}

static void
each_kind_of_loss_is_repaired(void **state)
{
	(void)state;
	add(WEB);
	generation = "second";
	assert_registers_again();
	registry->synced_ms -= HOST_TIMEOUT_MS;
	assert_registers_again();
	registry->synced_ms -= HOST_TIMEOUT_MS;
	restart("{}");
	assert_registers_again();
	advance(REGISTRY_SYNC_MS);
	respond(SYNC, 409, "in use");
	assert_string_equal(agent.problem, "in use");
	restart("{}");
	assert_registers_again();
	ask("ann", "/v1/agent/leave", "");
	respond("/v1/agent/leave", 200, "");
	assert_int_equal(agent.state, AGENT_STOPPING);
	assert_null(sent.done);
	restart("{}");
	assert_registers_again();
}

static void
after_silence_only_what_is_missing_is_registered(void **state)
{
	(void)state;
	add_passing(WEB);
	registry->synced_ms -= HOST_TIMEOUT_MS;
	list(HAS_WEB("passing"));
	assert_null(sent.done);
	registry->synced_ms -= HOST_TIMEOUT_MS;
	node = "removed";
	list(HAS_WEB("passing"));
	assert_non_null(sent.done);
	assert_has(sent.body, "'Join':true");
}

static void
a_host_that_was_removed_while_silent_stays_removed(void **state)
{
	(void)state;
	add_passing(WEB);
	registry->synced_ms -= HOST_TIMEOUT_MS;
	node = "removed";
	list(HAS_NOTHING);
	assert_null(sent.done);
	registry->synced_ms -= DAY_MS;
	list(HAS_NOTHING);
	assert_null(sent.done);
	assert_null(entries_find(&registry->accepted, ENTRY_SERVICE, "web"));
}

static void
after_a_day_a_missing_host_joins_again(void **state)
{
	(void)state;
	registry->synced_ms -= DAY_MS;
	node = "removed";
	list(HAS_NOTHING);
	assert_non_null(sent.done);
	assert_has(sent.body, "'Join':true");
}

static void
silence_restores_no_single_check_and_no_unchecked_service(void **state)
{
	(void)state;
	add_passing(WEB);
	registry->synced_ms -= HOST_TIMEOUT_MS;
	list("'Services':['web'],'Checks':{}");
	assert_null(sent.done);
	registry->synced_ms -= HOST_TIMEOUT_MS;
	list(HAS_NOTHING);
	assert_null(sent.done);
	assert_null(entries_find(&registry->accepted, ENTRY_SERVICE, "web"));
}

static void
a_registration_without_a_response_is_rolled_back(void **state)
{
	(void)state;
	ask("ann", REGISTER, WEB);
	respond(REGISTER, LOST, "");
	list(HAS_WEB("passing"));
	assert_has(sent.body, "'RemoveServices':['web']");
	list(HAS_NOTHING);
	add(WEB);
	ask("ann", REGISTER, "{'Name':'web','Port':2}");
	respond(REGISTER, LOST, "");
	assert_null(strstr(sent.body, "Port"));
	respond(AGAIN, 200, "");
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
		ask("bob", "/v1/agent/service/deregister/web", "");
		respond(client.path, 200, "");
		assert_has(sent.body, NO_REMOVALS);
		list(is_allowed ? HAS_NOTHING : HAS_WEB("passing"));
		assert_int_equal(client.status, 200);
		assert_int_equal(check() == NULL, is_allowed);
	}
}

static void
an_unanswered_deregistration_succeeds_and_cannot_undo_a_later_registration(void **state)
{
	(void)state;
	add(WEB);
	ask("bob", "/v1/agent/service/deregister/web", "");
	respond(client.path, 500, "");
	assert_int_equal(client.status, 500);
	ask("ann", "/v1/agent/service/deregister/web", "");
	respond(client.path, LOST, "");
	assert_has(sent.body, "'RemoveServices':['web']");
	list(HAS_NOTHING);
	assert_int_equal(client.status, 200);
	add(WEB);
	list(HAS_NOTHING);
	assert_has(sent.body, "'CheckID':'c'");
	respond(AGAIN, 200, "");
	list(HAS_NOTHING);
	assert_null(check());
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
	assert_has(sent.body, "'RemoveServices':['web']");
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
	for (int i = 0; i <= 1025; i++) {
		ask("ann", "/v1/agent/reload", "");
		assert_int_equal(client.status, i < 1025 ? 0 : 429);
	}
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
		TEST(a_removal_is_final),
		TEST(each_kind_of_loss_is_repaired),
		TEST(after_silence_only_what_is_missing_is_registered),
		TEST(a_host_that_was_removed_while_silent_stays_removed),
		TEST(after_a_day_a_missing_host_joins_again),
		TEST(silence_restores_no_single_check_and_no_unchecked_service),
		TEST(a_registration_without_a_response_is_rolled_back),
		TEST(a_service_is_never_left_without_its_check),
		TEST(another_users_deregistration_counts_only_if_it_had_an_effect),
		TEST(an_unanswered_deregistration_succeeds_and_cannot_undo_a_later_registration),
		TEST(a_files_old_check_stays_until_the_new_definition_is_accepted),
		TEST(files_must_not_share_a_check_id),
		TEST(disk_errors_are_not_hidden),
		TEST(the_queue_and_the_table_have_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
