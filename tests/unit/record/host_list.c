/* Which hosts an instance is listed on, and the states of hosts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/record/host_list.h"

#define CHECK_OF(id, more) "{\"checks\":[{\"id\":\"" id "\",\"kind\":\"ttl\"," more "}]}"
#define HEARD(id)          CHECK_OF(id, "\"status\":\"passing\",\"source\":\"report\"")
#define SILENT(id)                                                                                 \
	CHECK_OF(id, "\"status\":\"critical\",\"source\":\"expiry\",\"since_ms\":5,"               \
	             "\"silent_since_ms\":5")
#define PROBED(status)                                                                             \
	"{\"checks\":[{\"id\":\"tcp\",\"kind\":\"tcp\",\"source\":\"probe\",\"status\":\"" status  \
	"\"}]}"

static struct host_list list;

static int
tear_down(void **state)
{
	(void)state;
	host_list_fini(&list);
	return 0;
}

static void
add_node(const char *name, const char *text)
{
	struct decoded_record decoded;

	assert_true(record_decode(name, slice_of(text), &decoded));
	host_list_add_node(&list, name, decoded.record);
	decoded_record_fini(&decoded);
}

/* NODE is NULL for a native instance. */
static const struct host_instance *
add_instance(const char *node, const char *address, const char *text)
{
	struct decoded_record decoded;

	assert_true(record_decode("i", slice_of(text), &decoded));
	host_list_add_instance(&list, "web", decoded.record,
	                       &(struct host_placement){.address = address, .node = node},
	                       node != NULL ? node : address, slice_of(text));
	decoded_record_fini(&decoded);
	return list.instances[list.instance_count - 1];
}

static const char *
state_of(const char *name)
{
	return host_state_name(host_list_find(&list, name));
}

static void
only_a_drain_reaches_a_registration_from_another_node(void **state)
{
	(void)state;
	add_node("10.0.0.1", "{\"state\":\"draining\",\"maintenance\":\"why\"}");
	add_node("10.0.0.2", SILENT("disk"));
	assert_true(add_instance("10.0.0.9", "::ffff:10.0.0.1", "{}")->is_pending);
	assert_false(add_instance("10.0.0.9", "10.0.0.2", "{}")->is_pending);
	assert_true(add_instance(NULL, "10.0.0.2", "{}")->is_pending);
	assert_int_equal(list.count, 3);
	assert_int_equal(host_list_find(&list, "10.0.0.1")->instance_count, 1);
	assert_int_equal(host_list_find(&list, "10.0.0.2")->instance_count, 2);
	assert_int_equal(host_list_find(&list, "10.0.0.9")->instance_count, 2);
	assert_string_equal(host_reason(host_list_find(&list, "10.0.0.1")), "why");
}

static void
a_host_is_dead_if_nothing_on_it_is_heard(void **state)
{
	(void)state;
	add_node("drained", "{\"state\":\"draining\"}");
	add_instance("drained", "drained", SILENT("_heartbeat"));
	add_instance("gone", "gone", SILENT("_heartbeat"));
	add_instance(NULL, "gone", "{}");
	add_instance("gone", "served", SILENT("_heartbeat"));
	add_instance("reused", "reused", SILENT("_heartbeat"));
	add_instance(NULL, "reused", HEARD("ttl"));
	host_list_add_member(&list, "member", "10.0.0.1", true);
	add_instance(NULL, "member", SILENT("ttl"));
	assert_string_equal(state_of("member"), "passing");
	assert_string_equal(state_of("gone"), "dead");
	assert_string_equal(state_of("served"), "passing");
	assert_string_equal(state_of("reused"), "passing");
	assert_string_equal(state_of("drained"), "draining");
	assert_true(host_is_dead(host_list_find(&list, "drained")));
}

static void
a_dead_host_calls_its_instances_silent_only_if_they_are_shown_so(void **state)
{
	(void)state;
	add_instance(NULL, "gone", SILENT("ttl"));
	assert_string_equal(host_reason(host_list_find(&list, "gone")), "its instances are silent");
	add_instance(
		NULL, "gone",
		"{\"state\":\"draining\",\"checks\":[{\"id\":\"ttl\",\"kind\":\"ttl\",\"status\":"
		"\"critical\",\"source\":\"expiry\",\"since_ms\":5,\"silent_since_ms\":5}]}");
	assert_string_equal(state_of("gone"), "dead");
	assert_string_equal(host_reason(host_list_find(&list, "gone")),
	                    "its instances do not respond");
}

static void
a_host_is_unknown_if_nothing_proves_that_it_is_up(void **state)
{
	static const char *const names[] = {"refused", "mixed", "up", "down", "shared"};

	(void)state;
	host_list_add_member(&list, "up", "10.0.0.1", true);
	host_list_add_member(&list, "down", "10.0.0.2", false);
	host_list_add_member(&list, "shared", "10.0.0.3", true);
	host_list_add_member(&list, "shared", "10.0.0.3", false);
	assert_string_equal(state_of("down"), "unknown");
	assert_string_equal(host_reason(host_list_find(&list, "down")),
	                    "its member is unreachable");
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		add_instance(NULL, names[i], PROBED("critical"));
	add_instance(NULL, "mixed", PROBED("passing"));
	add_instance(NULL, "down", PROBED("passing"));
	add_instance(NULL, "expired",
	             CHECK_OF("ttl", "\"status\":\"critical\",\"source\":\"expiry\""));
	add_instance(NULL, "reported",
	             CHECK_OF("ttl", "\"status\":\"critical\",\"source\":\"report\""));
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		assert_string_equal(state_of(names[i]), i == 0 ? "unknown" : "passing");
	assert_string_equal(state_of("expired"), "unknown");
	assert_string_equal(state_of("reported"), "passing");
	assert_false(host_is_dead(host_list_find(&list, "refused")));
}

static void
a_record_alone_does_not_prove_that_a_host_is_up(void **state)
{
	(void)state;
	host_list_add_member(&list, "member", "10.0.0.1", true);
	add_node("member", "{}");
	add_node("undrained", "{}");
	add_node("probed", PROBED("passing"));
	assert_string_equal(state_of("member"), "passing");
	assert_string_equal(state_of("probed"), "passing");
	assert_string_equal(state_of("undrained"), "unknown");
	assert_string_equal(host_reason(host_list_find(&list, "undrained")),
	                    "it has no agent and no instances");
	add_instance(NULL, "undrained", HEARD("ttl"));
	assert_string_equal(state_of("undrained"), "passing");
}

static void
the_host_of_an_agent_does_not_pass_once_its_heartbeats_stop(void **state)
{
	static const char *const names[] = {"crashed", "alive", "returned", "other-silent"};

	(void)state;
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		add_node(names[i], HEARD("_heartbeat"));
	add_instance("crashed", "crashed", SILENT("_heartbeat"));
	add_instance("alive", "alive", HEARD("_heartbeat"));
	add_instance("returned", "returned", SILENT("_heartbeat"));
	add_instance("returned", "returned", HEARD("_heartbeat"));
	add_instance(NULL, "other-silent", SILENT("ttl"));
	add_instance("crashed", "other-silent", SILENT("_heartbeat"));
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		assert_string_equal(state_of(names[i]), i == 0 ? "unknown" : "passing");
	assert_string_equal(host_reason(host_list_find(&list, "crashed")),
	                    "its instances are silent");
	assert_false(host_is_dead(host_list_find(&list, "crashed")));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(a_record_alone_does_not_prove_that_a_host_is_up,
	                                  tear_down),
		cmocka_unit_test_teardown(only_a_drain_reaches_a_registration_from_another_node,
	                                  tear_down),
		cmocka_unit_test_teardown(a_host_is_dead_if_nothing_on_it_is_heard, tear_down),
		cmocka_unit_test_teardown(
			a_dead_host_calls_its_instances_silent_only_if_they_are_shown_so,
			tear_down),
		cmocka_unit_test_teardown(a_host_is_unknown_if_nothing_proves_that_it_is_up,
	                                  tear_down),
		cmocka_unit_test_teardown(
			the_host_of_an_agent_does_not_pass_once_its_heartbeats_stop, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
