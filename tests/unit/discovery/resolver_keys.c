/*
 * Programs with different releases of the library must send a key to the same instance.  The
 * checksums were computed by this test with the library of release 0.2.0.
 */
#include "tests/unit/discovery/fed_resolver.h"

#define COUNT 300
#define KEYS  5000

static uint64_t
checksum_of_picks(void)
{
	uint64_t checksum = 0;

	for (unsigned i = 0; i < KEYS; i++) {
		char key[16];
		const struct synod_pick_options options = {
			.key = key, .key_size = (size_t)snprintf(key, sizeof key, "user-%u", i)};
		struct synod_pick pick;

		assert_int_equal(synod_resolver_pick(fed.resolver, &options, &pick), SYNOD_OK);
		checksum = checksum * 1000003 + fed_number_of(pick.instance->id);
		synod_pick_done(&pick, SYNOD_SUCCEEDED);
	}
	return checksum;
}

/* The own zone is light, so keys spill over. */
static void
assert_mapping(unsigned zone_count, unsigned suspect_count, uint64_t expected)
{
	const struct synod_resolver_options options = {.balance = SYNOD_HASH,
	                                               .zone = zone_count > 1 ? "z0" : NULL};
	struct fed_instance instances[COUNT];

	for (unsigned i = 0; i < COUNT; i++)
		instances[i] = (struct fed_instance){
			.number = i,
			.weight = 40 + i % zone_count * 30 + i % 7,
			.zone = i % zone_count,
			.is_suspect = i < suspect_count,
		};
	fed_open(&options);
	fed_state(instances, COUNT, 50);
	assert_int_equal(checksum_of_picks(), expected);
	fed_state(NULL, 0, 50);
	for (unsigned i = 0; i < COUNT; i++) { /* one by one, in another order */
		const struct fed_instance *instance = &instances[i * 7 % COUNT];

		fed_change(instance, instance->is_suspect ? SYNOD_MODIFIED : SYNOD_CREATED, false);
	}
	assert_int_equal(checksum_of_picks(), expected);
	fed_close();
}

static void
keys_map_as_in_earlier_releases(void **state)
{
	(void)state;
	assert_mapping(1, 0, UINT64_C(0xb6ad2a0aa7889000));
	assert_mapping(1, 200, UINT64_C(0xb6ad2a0aa7889000));
	assert_mapping(3, 50, UINT64_C(0xb9e374cf54e49de4));
	assert_mapping(6, 200, UINT64_C(0x7e91794f53aebf3c));
	assert_mapping(20, 200, UINT64_C(0xec78cf1ba9bb063));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(keys_map_as_in_earlier_releases)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
