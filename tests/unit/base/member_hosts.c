/* The names of hosts with and without members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "server/base/member_hosts.h"

static const struct member_addresses members[] = {
	{"b", "10.0.0.1:2", "0.0.0.0:3"},
	{"c", "[FD00:0::3]:1", "192.0.2.3:2"},
	{"a", "10.0.0.1:1", ""},
};

static void
assert_node(const char *host, const char *name, const char *address)
{
	struct host_node node;

	member_hosts_find(host, &node);
	assert_string_equal(node.name, name);
	assert_string_equal(node.address, address);
}

static void
every_address_of_a_host_gives_one_node(void **state)
{
	(void)state;
	member_hosts_update(members, 3, 0);
	assert_node("::ffff:10.0.0.1", "a", "10.0.0.1");
	assert_node("fd00::3", "c", "192.0.2.3");
	assert_node("192.0.2.3", "c", "192.0.2.3");
	assert_node("::ffff:10.0.0.9", "10.0.0.9", "10.0.0.9");
	assert_node("FE80::9%eth0", "fe80::9", "fe80::9");
	assert_node("", "", "");
}

static void
the_host_of_a_removed_member_gets_another_name(void **state)
{
	struct host_node node;
	unsigned version;

	(void)state;
	member_hosts_update(members, 3, 0);
	version = member_hosts_version();
	member_hosts_update(members, 3, 0);
	assert_int_equal(member_hosts_version(), version);
	member_hosts_update(members, 1, 0);
	assert_int_not_equal(member_hosts_version(), version);
	assert_true(member_hosts_find_member("a", false, &node));
	assert_string_equal(node.name, "b");
	assert_true(member_hosts_find_member("c", false, &node));
	assert_string_equal(node.name, "192.0.2.3");
}

static void
many_replacements_evict_no_current_member(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 100; i++) {
		char name[16];

		snprintf(name, sizeof name, "m%u", i);
		member_hosts_update(
			(struct member_addresses[]){{name, "10.0.0.5:1", ""}, members[0]}, 2, 0);
		assert_node("10.0.0.5", name, "10.0.0.5");
		assert_node("10.0.0.1", "b", "10.0.0.1");
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_address_of_a_host_gives_one_node),
		cmocka_unit_test(the_host_of_a_removed_member_gets_another_name),
		cmocka_unit_test(many_replacements_evict_no_current_member),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
