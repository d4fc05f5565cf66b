/* The JSON encoders that the CLI and the REST API share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "client/json/ensemble.h"
#include "client/json/instance.h"
#include "client/json/node.h"

/* Terminate the text and replace its double quotes, which keeps the expected strings readable. */
static const char *
text_of(struct json_writer *json)
{
	buffer_append(&json->text, "", 1);
	for (char *c = (char *)json->text.bytes; (c = strchr(c, '"')) != NULL;)
		*c = '\'';
	return (const char *)json_slice(json).bytes;
}

static void
expect(struct json_writer *json, const char *expected)
{
	assert_string_equal(text_of(json), expected);
	json_fini(json);
}

static void
expect_part(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("%s is not in %s", part, text);
}

static void
base64_is_padded_and_has_no_line_breaks(void **state)
{
	static const uint8_t zeros[100];
	struct json_writer json = {0};

	(void)state;
	for (size_t size = 0; size <= 4; size++)
		json_base64(&json, NULL, "\xfb\xff\xfez", size);
	expect(&json, "'','+w==','+/8=','+//+','+//+eg=='");
	json = (struct json_writer){0};
	json_base64(&json, NULL, zeros, sizeof zeros);
	assert_int_equal(json_slice(&json).size, 2 + 136);
	assert_null(memchr(json.text.bytes, '\n', json.text.size));
	json_fini(&json);
}

static void
binary_data_is_written_as_base64(void **state)
{
	struct json_writer json = {0};

	(void)state;
	json_data(&json, "text", "blue", 4);
	json_data(&json, "none", NULL, 0);
	json_data(&json, "empty", "", 0);
	json_data(&json, "binary", "\xff\x00", 2);
	expect(&json, "'text':'blue','none':null,'empty':'','binary_base64':'/wA='");
}

static void
a_lock_lists_holders_and_waiters(void **state)
{
	const struct synod_stat lock = {.kind = SYNOD_LOCK, .mode = 2};
	struct synod_node contenders[] = {
		{.path = "1", .data = "x", .size = 1, .stat = {.mode = 1, .token = 7, .owner = 3}},
		{.path = "2", .stat = {.mode = 2, .owner = 4}},
	};
	const struct synod_result result = {.children = contenders, .child_count = 2};
	struct json_writer json = {0};

	(void)state;
	contenders[0].owner = &(struct synod_owner){
		.user = "ann", .address = "::1", .client_name = "job", .opened_ms = 4102444800000};
	json_lock_begin(&json, "/l", &lock);
	json_lock_end(&json, &lock, &result);
	expect(&json, "{'lock':'/l','holders_max':2,'contenders':[{'contender':'1','holds':true,"
	              "'mode':'semaphore','token':7,'session':3,'created_ms':0,'granted_ms':null,"
	              "'user':'ann','address':'::1','client_name':'job','opened_ms':4102444800000,"
	              "'age_ms':0,'value':'x'},{'contender':'2','holds':false,'mode':'shared',"
	              "'token':0,'session':4,'created_ms':0,'granted_ms':null,'user':null,"
	              "'address':null,'client_name':null,'opened_ms':null,'age_ms':null,"
	              "'value':null}]}");
}

static void
a_sequential_create_reports_the_new_path(void **state)
{
	const struct synod_operation operation = {.op = SYNOD_OP_CREATE, .path = "/job-"};
	const struct synod_result result = {.node.path = "/job-1"};
	struct json_writer json = {0};

	(void)state;
	json_operation_result(&json, &operation, &result);
	expect(&json, "{'op':'create','path':'/job-1'}");
}

static void
an_instance_has_null_for_missing_fields(void **state)
{
	const char *tags[] = {"blue"};
	const struct synod_instance instance = {.id = "i",
	                                        .address = "::1",
	                                        .port = 80,
	                                        .health = SYNOD_PASSING,
	                                        .tags = tags,
	                                        .tag_count = 1};
	struct json_writer json = {0};

	(void)state;
	json_instance(&json, "instance", &instance);
	expect(&json, "'instance':{'id':'i','address':'::1','port':80,'state':'passing',"
	              "'suspect':false,'weight':0,'zone':null,'version':null,'tags':['blue'],"
	              "'metadata':{},'owner':0,'created':0,'modified':0,"
	              "'checks':[],'maintenance':null}");
}

static void
unreported_member_states_are_null(void **state)
{
	(void)state;
	assert_null(member_state_name(0));
	assert_null(member_state_name(SYNOD_VOTER + 1));
	assert_string_equal(member_state_name(SYNOD_LEARNER), "learner");
}

/* Encode the status of a leader that has two slots to apply, and of an unreachable member. */
static const char *
write_status(struct json_writer *json, enum status_format format)
{
	static const struct synod_member_details details = {0};
	struct synod_member_status members[] = {
		{.endpoint = "a:1",
	         .name = "a",
	         .role = "leader",
	         .leader = "a",
	         .state_hash = "",
	         .chosen = 5,
	         .applied = 3,
	         .voters = 2,
	         .access = 2,
	         .details = &details},
		{.endpoint = "b:1", .name = "b", .error = SYNOD_TIMEOUT, .details = &details},
	};
	const struct synod_status status = {members, 2};
	struct verdict verdict;
	const char *text;

	verdict_of(&status, &verdict);
	json_status(json, &status, &verdict, format);
	text = text_of(json);
	expect_part(text, "'lag':2,'takes_no_part':null,'in_other_ensemble':false}");
	expect_part(text, "],'voters':2,'reachable':1,'taking_part':1,'in_other_ensembles':0,"
	                  "'more_may_fail':0,'has_quorum':false,'leader':'a','hashes_agree':null,");
	return text;
}

static void
each_status_format_keeps_its_released_form(void **state)
{
	struct json_writer cli = {0}, http = {0};
	const char *text = write_status(&cli, STATUS_FORMAT_CLI);

	(void)state;
	expect_part(text, "'access':'closed',");
	expect_part(text, "{'endpoint':'b:1','reachable':false,'error':'TIMEOUT','name':'b'}");
	text = write_status(&http, STATUS_FORMAT_HTTP);
	expect_part(text, "'access':2,");
	expect_part(text, "'error':'TIMEOUT','name':'b','member_id':0,");
	json_fini(&cli);
	json_fini(&http);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(base64_is_padded_and_has_no_line_breaks),
		cmocka_unit_test(binary_data_is_written_as_base64),
		cmocka_unit_test(a_lock_lists_holders_and_waiters),
		cmocka_unit_test(a_sequential_create_reports_the_new_path),
		cmocka_unit_test(an_instance_has_null_for_missing_fields),
		cmocka_unit_test(unreported_member_states_are_null),
		cmocka_unit_test(each_status_format_keeps_its_released_form),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
