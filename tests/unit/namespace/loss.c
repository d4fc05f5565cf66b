/* A service remembers whether its last instance has failed, from feature level 9 on. */
/* test: subject=discovery */
#include "shared/protocol/lost_service.h"
#include "tests/unit/namespace/living.h"

#define SERVICE      "/services/web"
#define FIELDS       "\"address\":\"192.0.2.1\",\"port\":80"
#define PLAIN        "{" FIELDS "}"
#define CHECKED(...) "{" FIELDS ",\"checks\":[{\"status\":\"critical\"," __VA_ARGS__ "}]}"
#define DORMANT      CHECKED("\"since_ms\":1,\"dormant\":true")

static void
write_as(struct fixture *fixture, struct party *party, const char *path, uint8_t kind,
         const char *text)
{
	const struct operation put = {.op = OP_PUT,
	                              .flags = OP_PARENTS,
	                              .path = slice_of(path),
	                              .data = text != nullptr ? slice_of(text) : (struct slice){},
	                              .kind = kind};

	assert_int_equal(act(fixture, party, &put, nullptr), SYNOD_OK);
}

static void
store(struct fixture *fixture, const char *path, uint8_t kind, const char *text)
{
	struct party party = join(fixture, 100 + fixture->slot);

	write_as(fixture, &party, path, kind, text);
}

static void
erase(struct fixture *fixture, const char *path)
{
	struct party party = join(fixture, 100 + fixture->slot);

	act_as(fixture, &party);
	assert_int_equal(delete_node(fixture, path), SYNOD_OK);
}

/* Register an instance at PATH, and let it expire. */
static void
lose(struct fixture *fixture, const char *path)
{
	struct party process = join(fixture, 100 + fixture->slot);

	write_as(fixture, &process, path, NODE_EPHEMERAL, PLAIN);
	assert_int_equal(expire(fixture, &process), SYNOD_OK);
	collect_at(fixture, fixture->uptime_ms + SUSPECT_MAX_MS);
	assert_false(exists(fixture, path));
}

/* The service, which must be empty, is either marked and stays, or is collected. */
static void
assert_lost(struct fixture *fixture, bool is_lost)
{
	assert_int_equal(stat_of(fixture, SERVICE).token, is_lost ? SERVICE_LOST : 0);
	assert_hash_is_true(fixture);
	collect_at(fixture, fixture->uptime_ms + BRAKE_MS);
	assert_int_equal(exists(fixture, SERVICE), is_lost);
}

static void
an_expired_service_stays_until_it_is_deleted(void **state)
{
	static const uint8_t kinds[] = {NODE_SERVICE, NODE_CONTAINER, NODE_PERSISTENT};

	for (size_t i = 0; i < sizeof kinds; i++) {
		store(*state, SERVICE, kinds[i], nullptr);
		lose(*state, SERVICE "/a");
		assert_lost(*state, true);
		erase(*state, SERVICE);
	}
}

static void
the_last_departure_decides(void **state)
{
	store(*state, SERVICE, NODE_SERVICE, nullptr);
	lose(*state, SERVICE "/a");
	store(*state, SERVICE "/b", NODE_PERSISTENT, PLAIN);
	erase(*state, SERVICE "/b");
	assert_lost(*state, false);
}

static void
a_deleted_record_tells_whether_it_has_failed(void **state)
{
	static const struct {
		const char *text;
		bool is_lost;
	} cases[] = {
		{"{" FIELDS ",\"sharing\":{\"failed\":true}}", true},
		{"{" FIELDS ",\"sharing\":{\"leaving\":true}}", false},
		{CHECKED("\"since_ms\":1,\"deregister_after_ms\":2000"), false},
	};
	struct fixture *fixture = *state;

	fixture->wall_ms = BRAKE_MS;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		store(fixture, SERVICE, NODE_SERVICE, nullptr);
		store(fixture, SERVICE "/a", NODE_PERSISTENT, cases[i].text);
		erase(fixture, SERVICE "/a");
		assert_lost(fixture, cases[i].is_lost);
	}
}

static void
an_instance_leaves_when_it_becomes_dormant(void **state)
{
	store(*state, SERVICE, NODE_SERVICE, nullptr);
	store(*state, SERVICE "/a", NODE_PERSISTENT, PLAIN);
	store(*state, SERVICE "/b", NODE_PERSISTENT, PLAIN);
	store(*state, SERVICE "/a", NODE_PERSISTENT, DORMANT);
	assert_int_equal(stat_of(*state, SERVICE).token, SERVICE_LOST);
	erase(*state, SERVICE "/b");
	store(*state, SERVICE "/a", NODE_PERSISTENT, DORMANT);
	((struct fixture *)*state)->wall_ms = BRAKE_MS;
	erase(*state, SERVICE "/a");
	assert_lost(*state, false);
}

static void
other_nodes_are_never_marked(void **state)
{
	store(*state, "/web", NODE_SERVICE, nullptr);
	lose(*state, "/web/a");
	assert_int_equal(stat_of(*state, "/web").token, 0);
	lose(*state, "/services/@nodes/a");
	assert_int_equal(stat_of(*state, "/services/@nodes").token, 0);
}

static void
the_number_of_lost_services_is_bounded(void **state)
{
	struct party party = join(*state, 99);
	char path[32];

	store(*state, SERVICE, NODE_SERVICE, nullptr);
	for (unsigned i = 0; i < SERVICES_MONITORED_MAX; i++) {
		snprintf(path, sizeof path, "/services/%u", i);
		write_as(*state, &party, path, NODE_SERVICE, nullptr);
	}
	lose(*state, SERVICE "/a");
	assert_int_equal(stat_of(*state, SERVICE).token, 0);
	erase(*state, path);
	lose(*state, SERVICE "/a");
	assert_int_equal(stat_of(*state, SERVICE).token, SERVICE_LOST);
}

static void
nothing_is_marked_at_level_8(void **)
{
	struct fixture fixture;

	fixture_open_at_level(&fixture, 8, nullptr);
	store(&fixture, SERVICE, NODE_SERVICE, nullptr);
	lose(&fixture, SERVICE "/a");
	assert_lost(&fixture, false);
	fixture_close(&fixture);
}

int
main()
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
	const struct CMUnitTest tests[] = {
		TEST(an_expired_service_stays_until_it_is_deleted),
		TEST(the_last_departure_decides),
		TEST(a_deleted_record_tells_whether_it_has_failed),
		TEST(an_instance_leaves_when_it_becomes_dormant),
		TEST(other_nodes_are_never_marked),
		TEST(the_number_of_lost_services_is_bounded),
		cmocka_unit_test(nothing_is_marked_at_level_8),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
