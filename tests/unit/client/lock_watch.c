/* Locks share their session's watch, and fall back to their own: a fake member, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "tests/support/fake_client.h"

/* The revision of each response to ACQUIRE. */
#define CREATED 500

static struct setting *setting;

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(1);
	setting->ensemble->told_revision = 9000;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static const struct fake_watch *
watch_of(const char *path)
{
	return fake_watches_find(setting->ensemble->watches, path);
}

static void
ignore_outcome(void *context, struct synod_lock *lock, int error)
{
	(void)context;
	(void)lock;
	(void)error;
}

/* The contender is PATH/1. */
static struct synod_lock *
acquire(const char *path, uint64_t token)
{
	const struct synod_lock_options options = {.on_acquired = ignore_outcome};
	struct buffer result = BUFFER_EMPTY;
	struct synod_lock *lock;
	char contender[32];

	if (setting->synod == NULL)
		setting_open(setting, 1, 0);
	snprintf(contender, sizeof contender, "%s/1", path);
	pack_array(&result, 3);
	pack_u64(&result, token);
	pack_string(&result, slice_of(contender));
	pack_u64(&result, token == 0);
	fake_member_fault(setting->members[0], (struct fake_fault){OP_ACQUIRE, 1, FAKE_RESULT,
	                                                           .result = buffer_slice(&result),
	                                                           .revision = CREATED});
	assert_int_equal(synod_lock_acquire(setting->synod, path, &options, &lock), SYNOD_OK);
	fake_world_run_for(setting->world, 100);
	assert_int_equal(synod_lock_token(lock), token);
	buffer_fini(&result);
	return lock;
}

/* Send an event of the session's watch, and free ITEMS. */
static void
send_event(uint8_t kind, uint64_t revision, bool more, struct buffer *items)
{
	fake_watch_tell(watch_of("/")->connection, watch_of("/")->number, kind, revision, more,
	                buffer_slice(items), kind == EVENT_STATE);
	buffer_fini(items);
	fake_world_run_for(setting->world, 5);
}

static void
send_change(uint64_t revision, uint8_t kind, const char *path)
{
	struct buffer items = BUFFER_EMPTY;

	pack_array(&items, 1);
	change_encode(&items,
	              &(struct change){.revision = revision, .path = slice_of(path), .kind = kind});
	send_event(EVENT_CHANGES, revision, false, &items);
}

static void
send_state(const char *path, uint64_t token, bool more)
{
	struct buffer items = BUFFER_EMPTY;

	pack_array(&items, 1);
	pack_array(&items, 3);
	pack_string(&items, slice_of(path));
	stat_encode(&items, &(struct node_stat){.kind = NODE_CONTENDER, .token = token});
	pack_nil(&items);
	send_event(EVENT_STATE, 700, more, &items);
}

static void
refuse_watch(int error)
{
	fake_member_fault(setting->members[0],
	                  (struct fake_fault){OP_WATCH, 1, FAKE_ANSWER, .error = error});
}

static void
reconnect(void)
{
	fake_member_drop_all(setting->members[0]);
	fake_world_run_for(setting->world, 1000);
}

static void
one_watch_serves_all_locks_and_is_resumed(void **state)
{
	struct synod_lock *held = acquire("/a", CREATED), *waiting = acquire("/b", 0);

	(void)state;
	send_change(CREATED - 1, CHANGE_DELETED, "/a/1");
	send_change(600, CHANGE_GRANTED, "/b/1");
	reconnect();
	assert_int_equal(watch_of("/")->flags, WATCH_LOCKS);
	assert_int_equal(watch_of("/")->from, 601);
	assert_int_equal(synod_lock_token(held), CREATED);
	send_change(601, CHANGE_DELETED, "/a/1");
	assert_int_equal(synod_lock_token(held), 0);
	assert_int_equal(synod_lock_token(waiting), 600);
	assert_int_equal(fake_member_requests(setting->members[0], OP_WATCH), 2);
}

static void
a_change_that_precedes_the_response_is_not_missed(void **state)
{
	(void)state;
	acquire("/a", 0);
	send_change(CREATED, CHANGE_GRANTED, "/b/1");
	send_change(CREATED + 1, CHANGE_GRANTED, "/c/1");
	send_change(CREATED + 2, CHANGE_GRANTED, "/d/1");
	acquire("/b", CREATED);
	acquire("/c", 0);
	assert_null(watch_of("/b/1"));
	assert_int_equal(watch_of("/c/1")->from, CREATED + 1);
	for (unsigned i = 0; i < 600; i++)
		send_change(1000 + i, CHANGE_DELETED, "/other");
	acquire("/d", 0);
	assert_non_null(watch_of("/d/1"));
}

static void
a_watch_that_starts_too_late_is_not_relied_on(void **state)
{
	(void)state;
	setting->ensemble->revision = CREATED + 1;
	acquire("/a", CREATED);
	assert_non_null(watch_of("/a/1"));
}

static void
a_state_grants_keeps_and_deletes(void **state)
{
	struct synod_lock *granted = acquire("/a", 0), *kept = acquire("/b", CREATED);
	struct synod_lock *deleted = acquire("/c", CREATED);

	(void)state;
	send_state("/a/1", 600, true);
	send_state("/b/1", CREATED, false);
	assert_int_equal(synod_lock_token(granted), 600);
	assert_int_equal(synod_lock_token(kept), CREATED);
	assert_int_equal(synod_lock_token(deleted), 0);
	acquire("/d", 0);
	assert_non_null(watch_of("/d/1"));
}

static void
an_interrupted_state_leaves_no_gap(void **state)
{
	(void)state;
	acquire("/a", 0);
	acquire("/b", 0);
	send_state("/a/1", 0, true);
	reconnect();
	assert_int_equal(watch_of("/b/1")->from, CREATED + 1);
}

static void
after_a_denial_only_the_denied_lock_is_lost(void **state)
{
	struct synod_lock *first = acquire("/a", CREATED), *second = acquire("/b", CREATED);
	struct buffer items = BUFFER_EMPTY;

	(void)state;
	refuse_watch(SYNOD_DENIED);
	pack_array(&items, 1);
	pack_u64(&items, SYNOD_DENIED);
	send_event(EVENT_END, 600, false, &items);
	fake_world_run_for(setting->world, 100);
	assert_int_equal(synod_lock_token(first) + synod_lock_token(second), CREATED);
	acquire("/c", CREATED);
	assert_null(watch_of("/c/1"));
}

static void
a_lock_survives_a_failover_to_a_member_that_refuses_the_watch(void **state)
{
	struct synod_lock *lock = acquire("/a", CREATED);

	(void)state;
	send_change(600, CHANGE_DELETED, "/other");
	refuse_watch(SYNOD_DENIED);
	reconnect();
	assert_int_equal(watch_of("/a/1")->from, 601);
	assert_int_equal(synod_lock_token(lock), CREATED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(one_watch_serves_all_locks_and_is_resumed),
		TEST(a_change_that_precedes_the_response_is_not_missed),
		TEST(a_watch_that_starts_too_late_is_not_relied_on),
		TEST(a_state_grants_keeps_and_deletes),
		TEST(an_interrupted_state_leaves_no_gap),
		TEST(after_a_denial_only_the_denied_lock_is_lost),
		TEST(a_lock_survives_a_failover_to_a_member_that_refuses_the_watch),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
