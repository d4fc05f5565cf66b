/* Which heartbeats count for a machine, and what a new machine finds in the records of an old one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "server/base/member_hosts.h"
#include "server/gateway/catalog/heartbeats.h"
#include "server/health/machine_record.h"

#define MACHINE(text) (&(struct machine[]){machine_parse(slice_of(text))}[0])

static char why[INSTANCE_WHY_SIZE];

static struct instance_record *
record_of(const char *text)
{
	struct instance_record *record = instance_record_new(1000);

	assert_int_equal(instance_record_decode(record, slice_of(text), why), SYNOD_OK);
	return record;
}

static void
any_header_gives_a_printable_name(void **state)
{
	char text[MACHINE_TEXT_SIZE], large[1000] = "";

	(void)state;
	machine_format(MACHINE(" web-1 \t b1 rest"), text);
	assert_string_equal(text, "web-1 b1");
	machine_format(MACHINE("\x1b[2J\xff"), text);
	assert_string_equal(text, "[2J");
	memset(large, 'x', sizeof large - 1);
	large[500] = ' ';
	machine_format(MACHINE(large), text);
	assert_int_equal(strlen(text), MACHINE_TEXT_SIZE - 1);
	assert_false(machine_is_known(MACHINE(" ")));
}

static void
only_the_heartbeats_of_other_machines_are_ignored(void **state)
{
	struct heartbeat_watch *watch = heartbeats_watch("10.0.0.7", MACHINE("web-1 b1"));

	(void)state;
	heartbeats_add("a", "10.0.0.8", slice_of("web-1 b1"));
	heartbeats_add("a", "10.0.0.7", slice_of("web-2 b2"));
	heartbeats_add("a", "10.0.0.7", slice_of("web-3"));
	assert_int_equal(heartbeats_count(watch), 0);
	heartbeats_add("a", "10.0.0.7", slice_of("web-1 rebooted"));
	heartbeats_add("a", "10.0.0.7", slice_of("renamed b1"));
	heartbeats_add("a", "10.0.0.7", slice_of("")); /* an older configuration of the proxy */
	assert_int_equal(heartbeats_count(watch), 3);
	assert_string_equal(heartbeats_last_machine(watch).name, "renamed");
	heartbeats_unwatch(watch);
	assert_false(heartbeats_is_watched("10.0.0.7"));
}

static void
a_new_watch_knows_the_machine_that_was_heard_last(void **state)
{
	struct heartbeat_watch *first = heartbeats_watch("10.0.0.7", MACHINE("web-1 b1")), *second;

	(void)state;
	heartbeats_add("a", "10.0.0.7", slice_of("web-2 b2"));
	second = heartbeats_watch("10.0.0.7", MACHINE(""));
	assert_string_equal(heartbeats_last_machine(second).name, "web-2");
	heartbeats_unwatch(first);
	heartbeats_unwatch(second);
}

static void
a_heartbeat_over_loopback_counts_for_the_host_of_the_member(void **state)
{
	const struct member_addresses self = {
		.name = "a", .peers = "10.0.0.1:7401", .clients = "", .is_self = true};
	struct heartbeat_watch *watch = heartbeats_watch("10.0.0.1", MACHINE("db-1"));

	(void)state;
	member_hosts_update(&self, 1, 1000, &(struct member_ips){0});
	heartbeats_add("a", "127.0.0.1", slice_of("db-1"));
	assert_int_equal(heartbeats_count(watch), 1);
	heartbeats_unwatch(watch);
}

static void
a_registration_inherits_only_from_its_own_machine(void **state)
{
	struct instance_record *record = record_of("{\"address\":\"10.0.0.7\",\"port\":1}");

	(void)state;
	assert_int_equal(machine_record_bind_instance(record, MACHINE("web-1 b1"), why), SYNOD_OK);
	assert_int_equal(instance_record_health(record), SYNOD_PASSING);
	assert_int_equal(instance_record_report(record, NULL, SYNOD_PASSING, "", why),
	                 SYNOD_NOT_FOUND);
	instance_record_drain(record, "scale-in", why);
	machine_record_drop_inherited(record, MACHINE("web-1 b2"));
	assert_true(record->is_draining);
	machine_record_drop_inherited(record, MACHINE("web-2 b3"));
	assert_false(record->is_draining);
	assert_int_equal(record->check_count, 0);
	instance_record_free(record);
}

static void
a_registration_without_the_proxy_needs_no_heartbeats(void **state)
{
	struct instance_record *record = record_of("{\"address\":\"10.0.0.7\",\"port\":1}");

	(void)state;
	machine_record_bind_instance(record, MACHINE("web-1"), why);
	instance_record_expire(record, HEARTBEAT_CHECK_ID, 0, false, why);
	assert_string_equal(record->checks[0].output, "Agent not live or unreachable");
	machine_record_report(record, MACHINE("web-2"), why);
	assert_int_equal(instance_record_health(record), SYNOD_CRITICAL);
	assert_int_equal(machine_record_bind_instance(record, MACHINE(""), why), SYNOD_OK);
	assert_int_equal(record->check_count, 0);
	assert_int_equal(instance_record_health(record), SYNOD_PASSING);
	instance_record_free(record);
}

static void
the_first_machine_adopts_a_node_and_the_next_one_resets_it(void **state)
{
	struct instance_record *record = record_of(
		"{\"address\":\"10.0.0.7\",\"state\":\"draining\",\"consul\":{\"format\":2}}");

	(void)state;
	machine_record_bind_node(record, MACHINE("web-1 b1"));
	machine_record_bind_node(record, MACHINE(""));
	machine_record_bind_node(record, MACHINE("web-1 b2"));
	assert_true(record->is_draining);
	machine_record_bind_node(record, MACHINE("web-2 b3"));
	assert_false(record->is_draining);
	instance_record_free(record);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_header_gives_a_printable_name),
		cmocka_unit_test(only_the_heartbeats_of_other_machines_are_ignored),
		cmocka_unit_test(a_new_watch_knows_the_machine_that_was_heard_last),
		cmocka_unit_test(a_heartbeat_over_loopback_counts_for_the_host_of_the_member),
		cmocka_unit_test(a_registration_inherits_only_from_its_own_machine),
		cmocka_unit_test(a_registration_without_the_proxy_needs_no_heartbeats),
		cmocka_unit_test(the_first_machine_adopts_a_node_and_the_next_one_resets_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
