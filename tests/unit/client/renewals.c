/* Single renewals of leases against fake members, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/internal/lease_renew.h"
#include "shared/base/error.h"
#include "tests/support/fake_client.h"

#define LEASE  77
#define TTL_MS 10000
#define MANY   3000 /* more than two keepalives hold */

static struct setting *setting;

struct renewal {
	unsigned count;
	int error;
	uint64_t ttl_ms;
};

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(2);
	fake_ensemble_set_lease(setting->ensemble, LEASE, TTL_MS);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static void
on_renewed(void *context, const struct synod_result *result)
{
	struct renewal *renewal = context;

	*renewal = (struct renewal){renewal->count + 1, result->error, result->ttl_ms};
}

static void
renew(uint64_t lease, unsigned timeout_ms, struct renewal *renewal)
{
	const struct synod_call call = {on_renewed, renewal, timeout_ms};

	*renewal = (struct renewal){0};
	assert_int_equal(lease_renew_call(setting->synod, lease, &call), SYNOD_OK);
}

static void
assert_outcome(const struct renewal *renewal, int error)
{
	assert_int_equal(renewal->count, 1);
	assert_int_equal(renewal->error, error);
	assert_int_equal(renewal->ttl_ms, error == SYNOD_OK ? TTL_MS : 0);
}

static void
renewals_are_batched_and_sent_once_without_a_session(void **state)
{
	static struct renewal renewals[MANY];

	(void)state;
	setting_open(setting, 1, 0);
	for (unsigned i = 0; i < MANY; i++)
		renew(i % 3 == 0 ? LEASE + 1 : LEASE, 0, &renewals[i]);
	fake_world_run_for(setting->world, 3 * TTL_MS);
	for (unsigned i = 0; i < MANY; i++)
		assert_outcome(&renewals[i], i % 3 == 0 ? SYNOD_NO_LEASE : SYNOD_OK);
	assert_int_equal(setting->ensemble->lease_keepalives, MANY);
	assert_in_range(fake_member_keepalives(setting->members[0]), 3, 5);
	assert_int_equal(setting->ensemble->session_count, 0);
}

static void
a_timeout_ends_only_its_own_renewal(void **state)
{
	struct renewal hasty, patient;

	(void)state;
	setting_open(setting, 1, 0);
	fake_member_set_keepalive(setting->members[0], false, SYNOD_OK);
	renew(LEASE + 1, 1200, &hasty);
	renew(LEASE, 60000, &patient);
	fake_world_run_for(setting->world, 1300);
	assert_outcome(&hasty, SYNOD_TIMEOUT);
	assert_int_equal(patient.count, 0);
	fake_member_set_keepalive(setting->members[0], true, SYNOD_OK);
	fake_world_run_for(setting->world, 1000);
	assert_outcome(&patient, SYNOD_OK);
}

static void
a_member_that_does_not_answer_is_left(void **state)
{
	struct renewal renewal;

	(void)state;
	setting_open(setting, 2, 0);
	for (unsigned silent = 0; silent < 2; silent++) {
		fake_member_set_keepalive(setting->members[silent], false, SYNOD_OK);
		fake_member_set_keepalive(setting->members[1 - silent], true, SYNOD_OK);
		renew(LEASE, 0, &renewal);
		fake_world_run_for(setting->world, TTL_MS);
		assert_outcome(&renewal, SYNOD_OK);
	}
}

static void
cancelling_and_closing_end_a_renewal(void **state)
{
	struct renewal cancelled, closed;
	struct synod_cancel *cancel;

	(void)state;
	setting_open(setting, 1, 0);
	fake_member_set_keepalive(setting->members[0], false, SYNOD_OK);
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	synod_cancel_use(cancel);
	renew(LEASE, 0, &cancelled);
	synod_cancel_use(NULL);
	renew(LEASE, 0, &closed);
	fake_world_run_for(setting->world, 100);
	synod_cancel(cancel);
	fake_world_run_for(setting->world, 100);
	assert_outcome(&cancelled, SYNOD_CANCELLED);
	synod_cancel_free(cancel);
	setting_close(setting);
	assert_outcome(&closed, SYNOD_CLOSED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(renewals_are_batched_and_sent_once_without_a_session),
		TEST(a_timeout_ends_only_its_own_renewal),
		TEST(a_member_that_does_not_answer_is_left),
		TEST(cancelling_and_closing_end_a_renewal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
