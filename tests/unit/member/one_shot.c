/* One-shot watches of the client library against whole members, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"
#include "tests/support/fake_client.h"
#include "tests/support/stage.h"

#define FOLLOWER 1

static struct stage *stage;
static struct setting reader, writer;

/* The notifications since the last check: "changed /a;" or "CANCELLED /a;". */
static char notified[1024];
static unsigned notified_count;

static void
on_notification(void *context, const struct synod_notification *notification)
{
	static const char *const types[] = {"", "created", "deleted", "changed", "children"};
	size_t used = strlen(notified);

	assert_ptr_equal(context, &notified_count);
	notified_count++;
	snprintf(notified + used, sizeof notified - used, "%s %s;",
	         notification->error != SYNOD_OK ? error_name(notification->error)
	                                         : types[notification->type],
	         notification->path);
}

static void
expect(const char *text)
{
	stage_run(stage, 200);
	assert_string_equal(notified, text);
	notified[0] = '\0';
}

static int
set_up(void **state)
{
	(void)state;
	stage = stage_new(3);
	reader = writer = (struct setting){.world = stage->world};
	setting_open_at(&reader, stage->members[FOLLOWER].clients, 0);
	setting_open_at(&writer, stage->members[0].clients, 0);
	notified[0] = '\0';
	notified_count = 0;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	if (reader.synod != NULL)
		setting_close(&reader);
	setting_close(&writer);
	stage_free(stage);
	return 0;
}

static bool
is_done(void *context)
{
	return ((const struct reply *)context)->is_done;
}

static int
await(struct reply *reply)
{
	assert_true(stage_run_until(stage, 20000, is_done, reply));
	return reply->error;
}

static void
put(struct setting *setting, const char *path)
{
	struct reply reply;

	setting_put(setting, path, 0, &reply);
	assert_int_equal(await(&reply), SYNOD_OK);
}

typedef int read_function(struct synod *, const char *, const struct synod_read_options *,
                          struct synod_result **);

static int
begin_read(read_function *read, const char *path, struct reply *reply)
{
	const struct synod_read_options options = {
		.call = {.done = reply_on_done, .context = reply},
		.watch = on_notification,
		.watch_context = &notified_count};

	*reply = (struct reply){0};
	return read(reader.synod, path, &options, NULL);
}

static int
watch(read_function *read, const char *path)
{
	struct reply reply;

	assert_int_equal(begin_read(read, path, &reply), SYNOD_OK);
	return await(&reply);
}

/* The watches that count against the limits of all members' clients. */
static unsigned
counted_watches(void)
{
	unsigned count = 0;

	stage_run(stage, 200);
	for (unsigned i = 0; i < stage->count; i++)
		for (const struct client *client = clients_first(stage->members[i].member->clients);
		     client != NULL; client = client->next)
			count += client->watch_count;
	return count;
}

/* Restart the follower, with a write of each of PATHS while it is down. */
static void
restart_after_writes(const char *const *paths)
{
	stage_stop(stage, FOLLOWER);
	for (; *paths != NULL; paths++)
		put(&writer, *paths);
	assert_int_equal(stage_start(stage, FOLLOWER), SYNOD_OK);
	put(&reader, "/connected");
}

static void
each_watch_is_notified_once_before_the_result_of_the_write(void **state)
{
	struct reply reply;

	(void)state;
	assert_int_equal(watch(synod_get, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(watch(synod_stat, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(watch(synod_list, "/"), SYNOD_OK);
	assert_int_equal(begin_read(synod_log, "/", &reply), SYNOD_BAD_ARGUMENT);
	put(&reader, "/a");
	assert_int_equal(notified_count, 2);
	expect("created /a;children /;");
	assert_int_equal(watch(synod_get, "/a"), SYNOD_OK);
	assert_int_equal(watch(synod_stat, "/a"), SYNOD_OK);
	assert_int_equal(counted_watches(), 1);
	put(&writer, "/a");
	put(&writer, "/a");
	expect("changed /a;changed /a;");
	assert_int_equal(counted_watches(), 0);
}

static bool
is_notified(void *context)
{
	(void)context;
	return notified_count > 0;
}

/* Without watchers, a follower learns of a write with the next heartbeat, and applies it later. */
static void
a_follower_notifies_without_delay(void **state)
{
	(void)state;
	put(&writer, "/a");
	for (unsigned phase_ms = 0; phase_ms < 50; phase_ms += 7) {
		notified_count = 0;
		assert_int_equal(watch(synod_get, "/a"), SYNOD_OK);
		stage_run(stage, phase_ms);
		put(&writer, "/a");
		assert_true(stage_run_until(stage, 3, is_notified, NULL));
	}
}

static void
a_listing_of_several_pages_reports_a_change_after_its_first(void **state)
{
	static struct reply replies[LIST_LIMIT_MAX + 1];
	struct reply listing;
	char path[32];

	(void)state;
	for (unsigned i = 0; i <= LIST_LIMIT_MAX; i++) {
		snprintf(path, sizeof path, "/n%u", i);
		setting_put(&writer, path, 0, &replies[i]);
	}
	assert_int_equal(await(&replies[LIST_LIMIT_MAX]), SYNOD_OK);
	assert_int_equal(begin_read(synod_list, "/", &listing), SYNOD_OK);
	put(&writer, "/late");
	assert_int_equal(await(&listing), SYNOD_OK);
	expect(strcmp(listing.first, "late") == 0 ? "" : "children /;");
	assert_int_equal(counted_watches(), 1 - notified_count);
}

static void
watches_are_restored_and_report_what_they_missed(void **state)
{
	(void)state;
	put(&writer, "/changed");
	put(&writer, "/same");
	assert_int_equal(watch(synod_get, "/changed"), SYNOD_OK);
	assert_int_equal(watch(synod_stat, "/new"), SYNOD_NOT_FOUND);
	assert_int_equal(watch(synod_list, "/"), SYNOD_OK);
	put(&writer, "/same");
	assert_int_equal(watch(synod_get, "/same"), SYNOD_OK);
	restart_after_writes((const char *[]){"/changed", "/new", NULL});
	assert_int_equal(notified_count, 3);
	expect("changed /changed;created /new;children /;");
	restart_after_writes((const char *[]){NULL});
	expect("");
	put(&writer, "/same");
	expect("changed /same;");
}

static void
more_watches_than_one_request_takes_are_restored(void **state)
{
	enum {
		COUNT = 2 * PATH_WATCH_ENTRIES_MAX + 1
	};
	static struct reply replies[COUNT];
	char path[32];

	(void)state;
	for (unsigned i = 0; i < COUNT; i++) {
		snprintf(path, sizeof path, "/n%u", i);
		assert_int_equal(begin_read(synod_stat, path, &replies[i]), SYNOD_OK);
	}
	for (unsigned i = 0; i < COUNT; i++)
		assert_int_equal(await(&replies[i]), SYNOD_NOT_FOUND);
	restart_after_writes((const char *[]){"/n4096", NULL});
	expect("created /n4096;");
	assert_int_equal(counted_watches(), COUNT - 1);
	setting_close(&reader);
	assert_int_equal(notified_count, COUNT);
	assert_int_equal(counted_watches(), 0);
}

static void
watch_with_token(const char *path, struct synod_cancel *token)
{
	struct reply reply;

	synod_cancel_use(token);
	assert_int_equal(begin_read(synod_stat, path, &reply), SYNOD_OK);
	synod_cancel_use(NULL);
	assert_int_equal(await(&reply), SYNOD_NOT_FOUND);
}

static void
cancelling_removes_only_the_watches_of_its_token(void **state)
{
	struct synod_cancel *token;
	struct reply racing;

	(void)state;
	assert_int_equal(synod_cancel_new(&token), SYNOD_OK);
	watch_with_token("/alone", token);
	watch_with_token("/shared", token);
	watch_with_token("/racing", token);
	watch_with_token("/shared", NULL);
	synod_cancel(token);
	synod_cancel_free(token);
	assert_int_equal(begin_read(synod_stat, "/racing", &racing), SYNOD_OK);
	expect("CANCELLED /racing;CANCELLED /shared;CANCELLED /alone;");
	assert_int_equal(counted_watches(), 2);
	put(&writer, "/alone");
	put(&writer, "/shared");
	put(&writer, "/racing");
	expect("created /shared;created /racing;");
}

static void
closing_the_handle_ends_its_watches(void **state)
{
	(void)state;
	assert_int_equal(watch(synod_list, "/"), SYNOD_OK);
	setting_close(&reader);
	expect("CLOSED /;");
}

static void
a_read_fails_at_the_limit_of_watches(void **state)
{
	struct limits *limits = clients_limits(stage->members[FOLLOWER].member->clients);
	struct buffer users = BUFFER_EMPTY;
	struct client *client;

	(void)state;
	assert_int_equal(watch(synod_stat, "/none"), SYNOD_NOT_FOUND);
	put(&writer, "/none");
	expect("created /none;");
	pack_array(&users, 1);
	pack_array(&users, 2);
	pack_string(&users, slice_of("ann"));
	pack_binary(&users, slice_of("watches=1"));
	limits_set_users(limits, buffer_slice(&users));
	buffer_fini(&users);
	client = clients_first(stage->members[FOLLOWER].member->clients);
	assert_true(clients_become(stage->members[FOLLOWER].member->clients, client, "ann", NULL));
	assert_int_equal(watch(synod_stat, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(watch(synod_stat, "/b"), SYNOD_LIMIT);
	put(&writer, "/b");
	put(&writer, "/a");
	expect("created /a;");
	assert_int_equal(watch(synod_stat, "/b"), SYNOD_OK);
}

#define STAGE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		STAGE_TEST(each_watch_is_notified_once_before_the_result_of_the_write),
		STAGE_TEST(a_follower_notifies_without_delay),
		STAGE_TEST(a_listing_of_several_pages_reports_a_change_after_its_first),
		STAGE_TEST(watches_are_restored_and_report_what_they_missed),
		STAGE_TEST(more_watches_than_one_request_takes_are_restored),
		STAGE_TEST(cancelling_removes_only_the_watches_of_its_token),
		STAGE_TEST(closing_the_handle_ends_its_watches),
		STAGE_TEST(a_read_fails_at_the_limit_of_watches),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
