/* Which instance a request to Consul's /v1/agent means, and the names of records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/record/record.h"
#include "server/gateway/consul/agent/match.h"
#include "server/gateway/consul_format/record_format.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define NOTHING      (-1)

/* Two hosts, each with its own member. */
static const struct agent_candidate two_hosts[] = {
	{.node = "a", .host = "10.0.0.1", .address = "10.0.0.1", .port = 80},
	{.node = "b", .host = "10.0.0.2", .address = "192.0.2.2", .port = 80},
};

static void
assert_match(struct agent_match match, const struct agent_candidate *candidates,
             enum agent_match_kind kind, int index)
{
	assert_int_equal(match.kind, kind);
	assert_ptr_equal(match.candidate, index == NOTHING ? NULL : &candidates[index]);
}

static void
assert_finds(const struct agent_candidate *candidates, size_t count, const char *member,
             const char *host, enum agent_match_kind kind, int index)
{
	assert_match(agent_match(&(struct agent_caller){member, host}, candidates, count),
	             candidates, kind, index);
}

static void
assert_replaces(const struct agent_candidate *candidates, size_t count, const char *member,
                const char *host, const char *address, enum agent_match_kind kind, int index)
{
	assert_match(agent_match_registration(&(struct agent_caller){member, host}, address, 80,
	                                      candidates, count),
	             candidates, kind, index);
}

static void
a_client_reaches_its_own_instance_through_every_member(void **state)
{
	(void)state;
	assert_finds(two_hosts, 2, "b", "10.0.0.2", AGENT_MATCH_EXACT, 1);
	assert_finds(two_hosts, 2, "a", "10.0.0.2", AGENT_MATCH_HOST, 1);
	assert_finds(two_hosts, 2, "c", "10.0.0.2", AGENT_MATCH_HOST, 1);
	assert_finds(two_hosts, 2, "a", "192.0.2.2", AGENT_MATCH_HOST, 1);
}

static void
another_host_reaches_the_members_instance_or_the_only_one(void **state)
{
	(void)state;
	assert_finds(two_hosts, 2, "b", "10.9.9.9", AGENT_MATCH_FOREIGN, 1);
	assert_finds(two_hosts, 2, "c", "10.9.9.9", AGENT_MATCH_AMBIGUOUS, NOTHING);
	assert_finds(two_hosts, 1, "c", "10.9.9.9", AGENT_MATCH_FOREIGN, 0);
	assert_finds(two_hosts, 0, "a", "10.0.0.1", AGENT_MATCH_NONE, NOTHING);
}

static void
a_generic_id_does_not_match_across_both_host_and_member(void **state)
{
	struct agent_candidate generic = two_hosts[0];

	(void)state;
	generic.has_generic_id = true;
	assert_finds(&generic, 1, "b", "10.0.0.2", AGENT_MATCH_NONE, NOTHING);
	assert_finds(&generic, 1, "a", "10.0.0.2", AGENT_MATCH_FOREIGN, 0);
	generic.host = ""; /* migrated: any host may be its client */
	assert_finds(&generic, 1, "b", "10.0.0.2", AGENT_MATCH_FOREIGN, 0);
	assert_true(agent_id_is_generic("web", "Web", 80));
	assert_true(agent_id_is_generic("web-80", "web", 80));
	assert_false(agent_id_is_generic("web-81", "web", 80));
	assert_false(agent_id_is_generic("we", "web", 80));
}

static void
a_registration_replaces_only_the_same_instance(void **state)
{
	(void)state;
	assert_replaces(two_hosts, 2, "a", "10.0.0.2", "192.0.2.2", AGENT_MATCH_EXACT, 1);
	assert_replaces(two_hosts, 2, "b", "10.0.0.2", "192.0.2.3", AGENT_MATCH_EXACT, 1);
	assert_replaces(two_hosts, 2, "c", "10.9.9.9", "192.0.2.2", AGENT_MATCH_EXACT, 1);
	assert_replaces(two_hosts, 2, "c", "10.9.9.9", "10.9.9.9", AGENT_MATCH_NONE, NOTHING);
	assert_replaces(two_hosts, 2, "a", "10.9.9.9", "10.9.9.9", AGENT_MATCH_FOREIGN, 0);
	/* A second host behind the same proxy. */
	assert_replaces(two_hosts, 2, "c", "10.0.0.2", "192.0.2.3", AGENT_MATCH_NONE, NOTHING);
}

static void
equal_loopback_addresses_of_two_hosts_are_two_instances(void **state)
{
	const struct agent_candidate local = {
		.node = "a", .host = "10.0.0.1", .address = "127.0.0.1", .port = 80};

	(void)state;
	assert_replaces(&local, 1, "b", "10.0.0.2", "127.0.0.1", AGENT_MATCH_NONE, NOTHING);
	assert_replaces(&local, 1, "b", "10.0.0.1", "127.0.0.1", AGENT_MATCH_EXACT, 0);
}

static void
duplicates_of_one_instance_are_not_ambiguous(void **state)
{
	struct agent_candidate twice[] = {two_hosts[0], two_hosts[0]};

	(void)state;
	twice[1].node = "b";
	assert_finds(twice, COUNT(twice), "c", "10.0.0.1", AGENT_MATCH_HOST, 0);
	twice[1].host = "";
	assert_true(agent_is_duplicate(&twice[0], &twice[1]));
	twice[1].host = twice[0].host;
	twice[1].port = 81;
	assert_finds(twice, COUNT(twice), "c", "10.0.0.1", AGENT_MATCH_AMBIGUOUS, NOTHING);
}

static void
service_names_map_to_distinct_valid_names(void **state)
{
	char long_name[200], name[CONSUL_NAME_SIZE], names[6][CONSUL_NAME_SIZE];
	const char *const services[] = {"a:b", "a b", "..", "@nodes", long_name, long_name + 1};

	(void)state;
	memset(long_name, 'x', sizeof long_name - 1);
	long_name[sizeof long_name - 1] = '\0';
	for (size_t i = 0; i < COUNT(services); i++) {
		consul_service_directory(services[i], names[i]);
		assert_true(record_name_is_valid(names[i]));
		for (size_t k = 0; k < i; k++)
			assert_string_not_equal(names[i], names[k]);
	}
	consul_service_directory("A:B", name);
	assert_string_equal(name, names[0]);
	consul_service_directory("_Old.name", name);
	assert_string_equal(name, "_Old.name");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_client_reaches_its_own_instance_through_every_member),
		cmocka_unit_test(another_host_reaches_the_members_instance_or_the_only_one),
		cmocka_unit_test(a_generic_id_does_not_match_across_both_host_and_member),
		cmocka_unit_test(a_registration_replaces_only_the_same_instance),
		cmocka_unit_test(equal_loopback_addresses_of_two_hosts_are_two_instances),
		cmocka_unit_test(duplicates_of_one_instance_are_not_ambiguous),
		cmocka_unit_test(service_names_map_to_distinct_valid_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
