/* One question to one member: answered, refused, unanswered, and given up. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "shared/base/error.h"
#include "shared/net/question.h"
#include "tests/support/fake_member.h"
#include "tests/support/fake_world.h"

#define ITEM_ASK  1
#define ITEM_LATE 2

static struct world *world;
static struct fake_ensemble *ensemble;
static struct fake_member *member;
static struct actor *actor;
static struct question question;
static struct buffer hello, body;
static unsigned end_count;
static bool has_ended;

static void
on_end(struct question *ended)
{
	assert_ptr_equal(ended, &question);
	assert_true(question.is_settled);
	assert_int_equal(question.open_count, 0);
	end_count++;
	has_ended = true;
}

static void
on_item(void *owner, struct actor_item *item)
{
	(void)owner;
	if (connection_is_item(item))
		connection_on_item(item, fake_world_now_ms(world));
	else if (item->kind == ITEM_ASK)
		question_ask(&question, 3000, fake_world_now_ms(world));
	else
		question_settle(&question, SYNOD_TIMEOUT, "nobody has answered");
}

static void
write_hello(void)
{
	const struct hello greeting = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_CLIENT,
		.name = slice_of("test"),
		.software = slice_of("test"),
	};
	size_t begin = frame_begin(&hello, FRAME_HELLO);

	hello_encode(&hello, &greeting);
	frame_end(&hello, begin);
	pack_array(&body, 0);
}

static int
set_up(void **state)
{
	static const struct actor_handler handler = {on_item, NULL};

	(void)state;
	world = fake_world_new(1);
	ensemble = fake_ensemble_new();
	member = fake_member_new(ensemble, fake_world_transport(world), fake_world_clock(world),
	                         ACTOR_MANUAL);
	fake_world_add_actor(world, fake_member_actor(member));
	actor = actor_new("asker", ACTOR_MANUAL, &handler, NULL);
	fake_world_add_actor(world, actor);
	write_hello();
	question = (struct question){
		.transport = fake_world_transport(world),
		.actor = actor,
		.address = fake_member_address(member),
		.hello = buffer_slice(&hello),
		.op = OP_MEMBERS,
		.body = buffer_slice(&body),
		.on_end = on_end,
	};
	end_count = 0;
	has_ended = false;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	assert_int_equal(end_count, 1);
	question_fini(&question);
	buffer_fini(&hello);
	buffer_fini(&body);
	fake_member_stop(member);
	while (!fake_member_is_stopped(member))
		fake_world_step(world);
	fake_world_remove_actor(world, actor);
	actor_free(actor);
	fake_world_remove_actor(world, fake_member_actor(member));
	fake_member_free(member);
	fake_ensemble_free(ensemble);
	fake_world_free(world);
	return 0;
}

static void
post(struct actor_item *item, int kind)
{
	item->kind = kind;
	actor_post(actor, item);
}

static void
ask(void)
{
	static struct actor_item item;

	post(&item, ITEM_ASK);
	assert_true(fake_world_run_until(world, &has_ended, 10000));
}

static void
an_answer_comes_with_the_memory_that_holds_it(void **state)
{
	struct cursor cursor;

	(void)state;
	fake_member_set_members(member, "127.0.0.1:9");
	ask();
	assert_int_equal(question.error, SYNOD_OK);
	cursor_init(&cursor, question.result);
	assert_true(cursor_array(&cursor) > 0);
	assert_true(question.result.bytes > question.frame.bytes);
	assert_true(question.result.bytes < question.frame.bytes + question.frame.size);
}

static void
an_error_comes_with_the_members_words(void **state)
{
	(void)state;
	fake_member_fault(member, (struct fake_fault){.op = OP_MEMBERS,
	                                              .count = 1,
	                                              .action = FAKE_ANSWER,
	                                              .error = SYNOD_BUSY,
	                                              .text = "too much to do"});
	ask();
	assert_int_equal(question.error, SYNOD_BUSY);
	assert_string_equal(question.text, "too much to do");
}

static void
a_refused_greeting_is_an_error(void **state)
{
	(void)state;
	fake_member_set_greeting(member, FAKE_GREETS_REFUSING, SYNOD_BUSY);
	ask();
	assert_int_equal(question.error, SYNOD_BUSY);
	assert_int_equal(fake_member_requests(member, 0), 0);
}

static void
whoever_greets_as_no_member_is_asked_nothing(void **state)
{
	(void)state;
	fake_member_set_greeting(member, FAKE_GREETS_AS_CLIENT, 0);
	ask();
	assert_int_equal(question.error, SYNOD_BAD_MESSAGE);
	assert_int_equal(fake_member_requests(member, 0), 0);
}

static void
what_is_no_response_is_a_bad_message(void **state)
{
	(void)state;
	fake_member_fault(member, (struct fake_fault){
					  .op = OP_MEMBERS, .count = 1, .action = FAKE_MALFORMED});
	ask();
	assert_int_equal(question.error, SYNOD_BAD_MESSAGE);
}

static void
a_connection_that_ends_too_early_says_why(void **state)
{
	(void)state;
	fake_member_fault(member,
	                  (struct fake_fault){.op = OP_MEMBERS, .count = 1, .action = FAKE_DROP});
	ask();
	assert_int_not_equal(question.error, SYNOD_OK);
	assert_true(question.text[0] != '\0');
}

static void
nobody_at_the_address_is_an_error(void **state)
{
	(void)state;
	question.address = "127.0.0.1:9";
	ask();
	assert_int_not_equal(question.error, SYNOD_OK);
}

/* The first end counts, whatever comes after it. */
static void
a_question_that_is_given_up_ends_once_its_connection_is_gone(void **state)
{
	static struct actor_item asked, late, later;

	(void)state;
	fake_member_fault(member,
	                  (struct fake_fault){.op = OP_MEMBERS, .count = 1, .action = FAKE_IGNORE});
	post(&asked, ITEM_ASK);
	fake_world_run_for(world, 1000);
	assert_false(has_ended);
	post(&late, ITEM_LATE);
	post(&later, ITEM_LATE);
	assert_true(fake_world_run_until(world, &has_ended, 1000));
	assert_int_equal(question.error, SYNOD_TIMEOUT);
	assert_string_equal(question.text, "nobody has answered");
}

static void
one_that_was_given_up_before_it_began_dials_nobody(void **state)
{
	static struct actor_item late, asked;

	(void)state;
	post(&late, ITEM_LATE);
	post(&asked, ITEM_ASK);
	assert_true(fake_world_run_until(world, &has_ended, 1000));
	assert_int_equal(question.error, SYNOD_TIMEOUT);
	assert_int_equal(fake_member_connections(member), 0);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(an_answer_comes_with_the_memory_that_holds_it),
		TEST(an_error_comes_with_the_members_words),
		TEST(a_refused_greeting_is_an_error),
		TEST(whoever_greets_as_no_member_is_asked_nothing),
		TEST(what_is_no_response_is_a_bad_message),
		TEST(a_connection_that_ends_too_early_says_why),
		TEST(nobody_at_the_address_is_an_error),
		TEST(a_question_that_is_given_up_ends_once_its_connection_is_gone),
		TEST(one_that_was_given_up_before_it_began_dials_nobody),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
