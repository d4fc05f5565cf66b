/* A host's drain applies within each write of an instance, and no quota refuses it. */
#include "server/namespace/discovery/record_scan.h"
#include "shared/consul/names.h"
#include "shared/protocol/quota.h"
#include "tests/unit/namespace/living.h"

#define SEEDS     20
#define STEPS     300
#define TEXT_SIZE 256
#define COUNT(a)  (sizeof(a) / sizeof((a)[0]))

/* The members a and b share a machine, and c has a second address for clients. */
enum host {
	PLAIN,
	DEPLOYER,
	IPV6,
	NAMED,
	MEMBER_A,
	MEMBER_C,
	AGENT,
	HOSTS,
};

static const char *const node_names[HOSTS] = {"10.0.0.7", "10.0.0.20", "2001:db8::7", "db.example",
                                              "a",        "c",         "Web-1"};

static const struct {
	const char *text;
	enum host host;
} addresses[] = {
	{"10.0.0.7", PLAIN},    {"::ffff:10.0.0.7", PLAIN}, {"10.0.0.20", DEPLOYER},
	{"2001:db8::7", IPV6},  {"2001:DB8:0::7", IPV6},    {"DB.example", NAMED},
	{"10.0.1.1", MEMBER_A}, {"10.0.1.3", MEMBER_C},     {"10.0.2.3", MEMBER_C},
	{"10.0.3.1", AGENT},    {"FD00:0::1", AGENT},
};

struct world {
	struct fixture fixture;
	uint64_t random;
	bool is_drained[HOSTS];
};

static unsigned
draw(struct world *world, size_t bound)
{
	return (unsigned)(hash_integer(++world->random) % bound);
}

static void
record_members(struct fixture *fixture)
{
	const struct configuration configuration = {
		.version = 1,
		.epoch = 1,
		.next_id = 4,
		.count = 3,
		.members = {{1, STANDING_VOTER, STANDING_VOTER, 0, "b", "10.0.1.1:7402"},
	                    {2, STANDING_VOTER, STANDING_VOTER, 0, "a", "10.0.1.1:7401"},
	                    {3, STANDING_VOTER, STANDING_VOTER, 0, "c", "10.0.1.3:7401"}},
	};
	struct buffer packed = BUFFER_EMPTY;
	struct command command = {.type = COMMAND_MEMBER,
	                          .member = RECORD_CONFIGURATION,
	                          .name = slice_of("c"),
	                          .peer_address = slice_of("10.0.1.3:7401"),
	                          .client_address = slice_of("10.0.2.3:7400")};

	configuration_encode(&packed, &configuration);
	command.disk_id = buffer_slice(&packed);
	assert_int_equal(apply(fixture, &command), SYNOD_OK);
	command.member = 3;
	command.disk_id = slice_of("0123456789abcdef");
	assert_int_equal(apply(fixture, &command), SYNOD_OK);
	buffer_fini(&packed);
}

static int
write_host(struct fixture *fixture, const char *node, const char *state)
{
	char name[CONSUL_NAME_SIZE], path[TEXT_SIZE], text[TEXT_SIZE];

	consul_node_record_name(node, name);
	snprintf(path, sizeof path, "/services/@nodes/%s", name);
	snprintf(text, sizeof text, "{\"state\":\"%s\",\"consul\":{\"node\":\"%s\"}}", state, node);
	return write_node(fixture, OP_PUT, OP_PARENTS, path, text);
}

static void
set_quota(struct fixture *fixture, const char *definition)
{
	struct buffer path = BUFFER_EMPTY;
	struct operation operation = {
		.op = OP_PUT, .flags = OP_PARENTS, .data = slice_of(definition)};

	quota_path(&path, slice_of("/services"));
	operation.path = buffer_slice(&path);
	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
	buffer_fini(&path);
}

static void
write_aliases(struct fixture *fixture)
{
	static const char text[] = "{\"consul\":{\"node\":\"Web-1\"}}";

	write_node(fixture, OP_PUT, OP_PARENTS, "/services/@nodes/@10.0.3.1", text);
	write_node(fixture, OP_PUT, OP_PARENTS, "/services/@nodes/@fd00::1", text);
}

/* ---- random histories ---- */

static void
toggle_drain(struct world *world)
{
	enum host host = draw(world, HOSTS);
	bool drains = !world->is_drained[host];

	if (drains && draw(world, 2) == 0)
		set_quota(&world->fixture, "/services\nnodes 1\nbytes 1\n");
	assert_int_equal(
		write_host(&world->fixture, node_names[host], drains ? "draining" : "passing"),
		SYNOD_OK);
	set_quota(&world->fixture, "/services\nnodes 1000\n");
	world->is_drained[host] = drains;
}

/* Store a healthy record in TEXT, and return true if one of its hosts is drained. */
static bool
draw_record(struct world *world, char text[TEXT_SIZE])
{
	unsigned address = draw(world, COUNT(addresses)), format = draw(world, 3);
	enum host node = draw(world, HOSTS);
	char consul[TEXT_SIZE / 2];

	snprintf(consul, sizeof consul, "\"consul\":{\"node\":\"%s\",\"format\":2}",
	         node == AGENT && draw(world, 2) == 0 ? "10.0.3.1" : node_names[node]);
	snprintf(text, TEXT_SIZE, "{\"address\":\"%s\",\"weight\":%u,%s}", addresses[address].text,
	         (unsigned)world->random % 1000,
	         format == 0   ? consul
	         : format == 1 ? "\"port\":80,\"state\":\"passing\""
	                       : "\"port\":80,\"serviceType\":\"DYNAMIC\"");
	return world->is_drained[addresses[address].host] ||
	       (format == 0 && world->is_drained[node]);
}

/* Watchers receive the changes of the command. */
static void
write_instance(struct world *world)
{
	static const uint8_t ops[] = {OP_CREATE, OP_SET, OP_PUT, OP_REGISTER};
	char path[TEXT_SIZE], text[TEXT_SIZE];
	bool is_drained = draw_record(world, text);
	struct operation operation = {.op = ops[draw(world, COUNT(ops))], .data = slice_of(text)};
	struct change change;

	snprintf(path, sizeof path, "/services/web/%u", draw(world, 4));
	operation.path = slice_of(path);
	if (operation.op != OP_SET && draw(world, 2) == 0)
		operation.kind = NODE_EPHEMERAL;
	if (exists(&world->fixture, path) && operation.op == OP_CREATE)
		delete_node(&world->fixture, path);
	else if (!exists(&world->fixture, path) && operation.op == OP_SET)
		assert_int_equal(create(&world->fixture, path), SYNOD_OK);
	assert_int_equal(write_operation(&world->fixture, &operation, NULL), SYNOD_OK);
	assert_int_equal(last_change_count(&world->fixture), 1);
	change = last_change(&world->fixture, 0);
	if (is_drained ? record_scan_is_usable(change.data)
	               : !slice_equal(change.data, slice_of(text)))
		fail_msg("draw %llx: %s was stored as %.*s", (unsigned long long)world->random,
		         text, (int)change.data.size, (const char *)change.data.bytes);
}

static void
drains_hold_through_random_histories(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		struct world world = {.random = seed << 32};

		fixture_open(&world.fixture);
		record_members(&world.fixture);
		write_aliases(&world.fixture);
		write_node(&world.fixture, OP_CREATE, OP_PARENTS, "/services/web", NULL);
		for (unsigned step = 0; step < STEPS; step++) {
			if (draw(&world, 5) == 0)
				toggle_drain(&world);
			else
				write_instance(&world);
			if (draw(&world, 50) == 0) {
				commit(&world.fixture);
				crash(&world.fixture);
			}
		}
		assert_hash_is_true(&world.fixture);
		fixture_close(&world.fixture);
	}
}

/* ---- single cases ---- */

#define NATIVE "{\"address\":\"10.0.0.7\",\"port\":80}"

static void
assert_unchanged(struct fixture *fixture, const char *path, const char *text)
{
	assert_int_equal(write_node(fixture, OP_PUT, OP_PARENTS, path, text), SYNOD_OK);
	assert_data(fixture, path, text);
}

static void
the_released_level_stores_what_it_gets(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(write_host(fixture, "10.0.0.7", "draining"), SYNOD_OK);
	assert_unchanged(fixture, "/services/web/1", NATIVE);
	set_quota(fixture, "/services\nnodes 1\n");
	assert_int_equal(write_host(fixture, "10.0.0.8", "draining"), SYNOD_QUOTA);
}

#define OF_AGENT "\"host\":\"5f0c0000-0000-0000-0000-000000000000 name 10.0.3.9\""

static bool
is_stored_as_drained(struct fixture *fixture, const char *node, const char *address, bool of_agent)
{
	char text[TEXT_SIZE];

	snprintf(text, sizeof text,
	         "{\"address\":\"%s\",\"consul\":{\"node\":\"%s\",\"format\":2,%s}}", address, node,
	         of_agent ? OF_AGENT : "\"host\":\"10.0.3.9\"");
	assert_int_equal(write_node(fixture, OP_PUT, OP_PARENTS, "/services/web/1", text),
	                 SYNOD_OK);
	return !record_scan_is_usable(last_change(fixture, last_change_count(fixture) - 1).data);
}

static void
assert_coverage(struct fixture *fixture, bool covers_other_agents)
{
	record_members(fixture);
	write_aliases(fixture);
	write_host(fixture, "10.0.0.7", "draining");
	write_host(fixture, "a", "draining");
	write_node(fixture, OP_PUT, 0, "/services/@nodes/web-1",
	           "{\"state\":\"draining\",\"consul\":{\"node\":\"Web-1\"," OF_AGENT "}}");
	write_node(fixture, OP_PUT, 0, "/services/@nodes/c",
	           "{\"state\":\"draining\",\"consul\":{\"node\":\"c\"," OF_AGENT "}}");
	assert_true(is_stored_as_drained(fixture, "web-1", "10.9.9.9", true));
	assert_true(is_stored_as_drained(fixture, "other", "10.0.3.1", false));
	assert_true(is_stored_as_drained(fixture, "other", "10.0.0.7", true));
	assert_true(is_stored_as_drained(fixture, "other", "10.0.1.1", true));
	/* By its alias, by its name, and as the host of a member. */
	assert_int_equal(is_stored_as_drained(fixture, "other", "10.0.3.1", true),
	                 covers_other_agents);
	assert_int_equal(is_stored_as_drained(fixture, "other", "web-1", true),
	                 covers_other_agents);
	assert_int_equal(is_stored_as_drained(fixture, "other", "10.0.2.3", true),
	                 covers_other_agents);
}

static void
the_drain_of_an_agent_spares_other_agents(void **state)
{
	assert_coverage(*state, false);
}

static void
at_level_5_it_covers_them(void **state)
{
	assert_coverage(*state, true);
}

static void
only_instances_and_true_node_records_count(void **state)
{
	struct fixture *fixture = *state;

	assert_unchanged(fixture, "/services/@nodes/10.0.0.7", "{\"state\":\"draining\"}");
	assert_unchanged(fixture, "/services/@nodes/other",
	                 "{\"address\":\"10.0.0.7\",\"state\":\"draining\",\"consul\":{}}");
	assert_unchanged(fixture, "/services/web/1", NATIVE);
	assert_int_equal(write_host(fixture, "10.0.0.7", "draining"), SYNOD_OK);
	assert_unchanged(fixture, "/other/web/1", NATIVE);
	assert_unchanged(fixture, "/services/web/1/below", NATIVE);
	assert_unchanged(fixture, "/services/web/2", "{\"address\":\"10.0.0.7\"}");
	assert_unchanged(fixture, "/services/web/2", "{\"address\":\"10.0.0.7\",\"port\":80,");
	assert_unchanged(fixture, "/services/web/2", "{\"address\":\"10.0.0.7\",\"consul\":{}}");
}

static void
curator_keeps_the_drain_of_its_instance_on_a_drained_host(void **state)
{
	struct fixture *fixture = *state;
	struct node_stat stat;
	struct slice data;

	assert_int_equal(write_host(fixture, "10.0.0.7", "draining"), SYNOD_OK);
	assert_unchanged(fixture, "/services/web/1", "{\"state\":\"draining\"}");
	assert_int_equal(write_node(fixture, OP_SET, 0, "/services/web/1",
	                            "{\"address\":\"10.0.0.7\",\"serviceType\":\"DYNAMIC\"}"),
	                 SYNOD_OK);
	assert_int_equal(get(fixture, "/services/web/1", &stat, &data), SYNOD_OK);
	assert_true(record_scan_is_draining(data));
}

static void
a_full_quota_admits_only_drains_and_only_so_many(void **state)
{
	struct fixture *fixture = *state;
	char node[16];

	assert_unchanged(fixture, "/services/web/1", NATIVE);
	set_quota(fixture, "/services\nnodes 1\n");
	assert_int_equal(write_host(fixture, "10.0.0.7", "passing"), SYNOD_QUOTA);
	assert_int_equal(create(fixture, "/services/@nodes"), SYNOD_QUOTA);
	assert_int_equal(put(fixture, "/services/web/2", "{\"state\":\"draining\"}"), SYNOD_QUOTA);
	for (unsigned i = 0; i <= 10000; i++) {
		fixture->acknowledged = fixture->seq;
		snprintf(node, sizeof node, "n%u", i);
		assert_int_equal(write_host(fixture, node, "draining"),
		                 i < 10000 ? SYNOD_OK : SYNOD_QUOTA);
	}
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(drains_hold_through_random_histories),
		TEST_AT_LEVEL(the_released_level_stores_what_it_gets, 4),
		TEST(the_drain_of_an_agent_spares_other_agents),
		TEST_AT_LEVEL(at_level_5_it_covers_them, 5),
		TEST(only_instances_and_true_node_records_count),
		TEST(curator_keeps_the_drain_of_its_instance_on_a_drained_host),
		TEST(a_full_quota_admits_only_drains_and_only_so_many),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
