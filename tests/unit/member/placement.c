/* Which member the library's clients use: whole members and real handles, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/api/handle.h"
#include "server/member/placement.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define USERS_MAX 60
#define ALL       0xffU

struct user {
	struct synod *synod;
	unsigned disturbances; /* states other than connected, and warnings */
	unsigned refusals;     /* planned moves that were given up */
	unsigned outstanding;
	uint64_t written; /* successful writes of /data, each with the next version */
	uint64_t events;  /* changes of /data, each with the next version */
	uint64_t notifications;
	struct synod_watch *watch;
};

static struct stage *stage;
static struct user users[USERS_MAX];
static unsigned user_count;

/* ---- clients ---- */

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	(void)remaining_ms;
	((struct user *)context)->disturbances += state != SYNOD_CONNECTED;
}

static void
on_log(void *context, enum synod_log_level level, const char *text)
{
	struct user *user = context;

	user->disturbances += level == SYNOD_LOG_WARNING;
	user->refusals += strncmp(text, "not moving", strlen("not moving")) == 0;
}

static struct synod_statistics
statistics_of(const struct user *user)
{
	struct synod_statistics statistics;

	synod_statistics(user->synod, &statistics);
	return statistics;
}

/* Return the index of the user's member, or -1. */
static int
member_of(const struct user *user)
{
	const char *address = statistics_of(user).member;

	for (unsigned i = 0; i < stage->count && address != NULL; i++)
		if (strcmp(address, stage->members[i].clients) == 0)
			return (int)i;
	return -1;
}

static bool
is_connected(void *context)
{
	return member_of(context) >= 0;
}

/* Open a handle whose endpoints are the members with a bit in NAMED. */
static struct user *
open_user(unsigned named, struct synod_extra_options extra)
{
	const struct environment environment = {.transport = fake_world_transport(stage->world),
	                                        .clock = fake_world_clock(stage->world),
	                                        .mode = ACTOR_MANUAL};
	struct user *user = &users[user_count++];
	char endpoints[256] = "";
	const struct synod_options options = {.endpoints = endpoints,
	                                      .on_state = on_state,
	                                      .on_log = on_log,
	                                      .log_level = SYNOD_LOG_DEBUG,
	                                      .context = user,
	                                      .extra = &extra};
	size_t size = 0;

	*user = (struct user){0};
	for (unsigned i = 0; i < stage->count; i++)
		if ((named >> i & 1) != 0)
			size += (size_t)snprintf(endpoints + size, sizeof endpoints - size, "%s%s",
			                         size > 0 ? "," : "", stage->members[i].clients);
	assert_int_equal(handle_open(&environment, &options, &user->synod), SYNOD_OK);
	fake_world_add_actor(stage->world, user->synod->session->actor);
	assert_true(stage_run_until(stage, 5000, is_connected, user));
	return user;
}

static bool
is_closed(void *context)
{
	return waiter_is_done(&((struct user *)context)->synod->stopped);
}

static void
close_last_user(void)
{
	struct user *user = &users[--user_count];

	handle_close(user->synod);
	CHECK(stage_run_until(stage, 5000, is_closed, user));
	fake_world_remove_actor(stage->world, user->synod->session->actor);
	handle_free(user->synod);
}

/* A handle begins at a random endpoint, so open handles until one begins at member INDEX. */
static struct user *
open_user_at(unsigned index, unsigned named, struct synod_extra_options extra)
{
	while (member_of(open_user(named, extra)) != (int)index)
		close_last_user();
	return &users[user_count - 1];
}

static struct user *
open_at_follower(void)
{
	return open_user_at(1, ALL, (struct synod_extra_options){0});
}

static void
on_done(void *context, const struct synod_result *result)
{
	assert_int_equal(result->error, SYNOD_OK);
	((struct user *)context)->outstanding--;
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct user *user = context;

	on_done(user, result);
	assert_int_equal(result->node.stat.version, user->written++);
}

static void
write_data(struct user *user)
{
	const struct synod_write_options options = {.call = {.done = on_written, .context = user},
	                                            .want_stat = true};

	user->outstanding++;
	assert_int_equal(synod_put(user->synod, "/data", "x", 1, &options, NULL), SYNOD_OK);
}

static void
read_root(struct user *user)
{
	const struct synod_read_options options = {.call = {.done = on_done, .context = user}};

	user->outstanding++;
	assert_int_equal(synod_get(user->synod, "/", &options, NULL), SYNOD_OK);
}

static bool
is_idle(void *context)
{
	return ((struct user *)context)->outstanding == 0;
}

static void
await_idle(struct user *user)
{
	assert_true(stage_run_until(stage, 10000, is_idle, user));
}

static void
put(struct user *user, const char *path, enum synod_node_kind kind)
{
	const struct synod_write_options options = {
		.call = {.done = on_done, .context = user}, .kind = kind, .make_parents = true};

	user->outstanding++;
	assert_int_equal(synod_put(user->synod, path, "x", 1, &options, NULL), SYNOD_OK);
}

static uint64_t
now_ms(void)
{
	return fake_world_now_ms(stage->world);
}

/* Write about a hundred times a second for MS. */
static void
write_for(struct user *user, unsigned ms)
{
	for (uint64_t end_ms = now_ms() + ms; now_ms() < end_ms; stage_run(stage, 10))
		write_data(user);
	await_idle(user);
}

/* Keep eight writes in flight until the user is at member INDEX, which must take under MS. */
static void
write_until_at(struct user *user, unsigned index, unsigned ms)
{
	uint64_t end_ms = now_ms() + ms;

	while (member_of(user) != (int)index) {
		assert_true(now_ms() < end_ms);
		while (user->outstanding < 8)
			write_data(user);
		stage_run(stage, 1);
	}
	await_idle(user);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct user *user = context;

	(void)watch;
	assert_int_equal(event->error, SYNOD_OK);
	for (size_t i = 0; i < event->change_count; i++)
		assert_int_equal(event->changes[i].version, user->events++);
}

static void
watch_data(struct user *user)
{
	const struct synod_watch_options options = {.on_event = on_event, .context = user};

	assert_int_equal(synod_watch_open(user->synod, "/data", &options, &user->watch), SYNOD_OK);
	stage_run(stage, 50);
}

static void
on_notification(void *context, const struct synod_notification *notification)
{
	((struct user *)context)->notifications += notification->error == SYNOD_OK;
}

static void
on_any_result(void *context, const struct synod_result *result)
{
	(void)result;
	((struct user *)context)->outstanding--;
}

static void
watch_once(struct user *user, const char *path)
{
	const struct synod_read_options options = {.call = {.done = on_any_result, .context = user},
	                                           .watch = on_notification,
	                                           .watch_context = user};

	user->outstanding++;
	assert_int_equal(synod_stat(user->synod, path, &options, NULL), SYNOD_OK);
	await_idle(user);
}

/* Act as if the user's member had suggested member INDEX. */
static void
suggest(struct user *user, unsigned index)
{
	const struct move_hint hint = {index + 1, MOVE_TO_BALANCE};

	user->synod->session->now_us = clock_now_us(fake_world_clock(stage->world));
	move_on_hint(user->synod->session, &hint);
}

static void
assert_undisturbed(const struct user *user, uint64_t moves)
{
	const struct synod_statistics statistics = statistics_of(user);

	assert_int_equal(statistics.moves, moves);
	assert_int_equal(statistics.connections, 1);
	assert_int_equal(statistics.failures, 0);
	assert_int_equal(statistics.repeats, 0);
	assert_in_range(statistics.sessions, 0, 1);
	assert_int_equal(user->disturbances, 0);
}

static unsigned
count_at(unsigned index)
{
	unsigned count = 0;

	for (unsigned i = 0; i < user_count; i++)
		count += member_of(&users[i]) == (int)index;
	return count;
}

static uint64_t
count_moves(void)
{
	uint64_t moves = 0;

	for (unsigned i = 0; i < user_count; i++)
		moves += statistics_of(&users[i]).moves;
	return moves;
}

/* ---- members ---- */

static int
set_up(void **state)
{
	(void)state;
	stage = stage_new(3);
	stage_run(stage, 1000);                   /* until the ensemble has its id */
	fake_world_set_delay(stage->world, 2000); /* few writes fill a period */
	return 0;
}

static int
set_up_five(void **state)
{
	(void)state;
	stage = stage_new(5);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	while (user_count > 0)
		close_last_user();
	stage_free(stage);
	return 0;
}

static void
restart_in_site(unsigned index, const char *site)
{
	stage_stop(stage, index);
	stage->members[index].site = site;
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 1000);
}

/* ---- writers ---- */

static void
writer_follows_the_leader_without_noticing(void **state)
{
	struct paxos_event transfer = {.type = EVENT_TRANSFER, .transfer = 3};
	struct user *user = open_at_follower();
	uint64_t session;

	(void)state;
	put(user, "/mine", SYNOD_EPHEMERAL);
	await_idle(user);
	session = synod_session_id(user->synod);
	write_until_at(user, 0, 500);
	write_for(user, 100);
	assert_undisturbed(user, 1);
	member_step(stage->members[0].member, &transfer);
	assert_int_equal(stage_await_other_leader(stage, 0), 2);
	write_until_at(user, 2, 200);
	stage_run(stage, 12000); /* longer than the session's timeout */
	write_for(user, 100);
	assert_int_equal(synod_session_id(user->synod), session);
	assert_undisturbed(user, 2);
}

static void
writer_soon_leaves_a_leader_that_falls_silent(void **state)
{
	struct user *user = open_at_follower();
	uint64_t start_ms;

	(void)state;
	write_until_at(user, 0, 500);
	write_for(user, 1000); /* a new connection waits longer */
	stage->members[0].is_asleep = true;
	start_ms = now_ms();
	write_data(user);
	while (member_of(user) == 0)
		stage_run(stage, 10);
	assert_in_range(now_ms() - start_ms, UPLINK_ELECTION_MS, UPLINK_ELECTION_MS + 100);
	await_idle(user);
	stage->members[0].is_asleep = false;
}

static void
readers_watchers_and_occasional_writers_stay(void **state)
{
	struct user *reader = open_at_follower(), *watcher = open_at_follower();
	struct user *occasional = open_at_follower(), *bursty = open_at_follower();

	(void)state;
	watch_data(watcher);
	for (unsigned i = 0; i < 100; i++)
		put(bursty, "/burst", SYNOD_PERSISTENT);
	for (unsigned i = 0; i < 150; i++, stage_run(stage, 10)) {
		read_root(reader);
		put(reader, "/mixed", SYNOD_PERSISTENT);
		if (i % 10 == 0)
			write_data(occasional);
	}
	put(bursty, "/burst", SYNOD_PERSISTENT);
	stage_run(stage, 500);
	assert_int_equal(watcher->events, occasional->written);
	assert_int_equal(count_at(1), 4);
}

static void
writer_moves_only_where_its_user_allows(void **state)
{
	static const struct {
		unsigned named;
		enum synod_moves moves;
		int member;
	} cases[] = {
		{2, SYNOD_MOVES_DEFAULT, 1},     {2 | 4, SYNOD_MOVES_DEFAULT, 1},
		{1 | 2, SYNOD_MOVES_DEFAULT, 0}, {ALL, SYNOD_MOVES_OFF, 1},
		{2, SYNOD_MOVES_ANY, 0},
	};
	uint64_t written = 0;

	(void)state;
	for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct user *user = open_user_at(
			1, cases[i].named, (struct synod_extra_options){.moves = cases[i].moves});

		user->written = written;
		write_for(user, 700);
		assert_int_equal(member_of(user), cases[i].member);
		assert_undisturbed(user, cases[i].member == 0);
		written = user->written;
	}
}

/* The endpoints are then matched with the members by asking them. */
static void
writer_finds_a_leader_that_advertises_another_address(void **state)
{
	struct user *user;

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		for (unsigned k = 0; k < 3; k++)
			snprintf(stage->members[i].member->membership.client_addresses[k],
			         MEMBER_ADDRESS_MAX, "10.9.9.%u:7400", k + 1);
	user = open_at_follower();
	write_until_at(user, 0, 500);
	assert_undisturbed(user, 1);
}

static void
unreachable_leader_is_tried_ever_more_rarely(void **state)
{
	struct user *user = open_at_follower();

	(void)state;
	fake_world_cut(stage->world, stage->members[0].clients, true);
	write_for(user, 500);
	stage_run(stage, 15000);
	assert_in_range(user->refusals, 1, 5);
	assert_undisturbed(user, 0);
	fake_world_cut(stage->world, stage->members[0].clients, false);
	stage_run(stage, 20000);
	assert_undisturbed(user, 1);
}

static void
failed_move_is_not_tried_again_at_once(void **state)
{
	struct user *user = open_at_follower();

	(void)state;
	stage_stop(stage, 2);
	for (unsigned i = 0; i < 100; i++, stage_run(stage, 50))
		suggest(user, 2);
	assert_in_range(user->refusals, 3, 4);
	assert_undisturbed(user, 0);
}

static void
crowded_leader_gets_no_writers(void **state)
{
	struct user *user = open_at_follower();

	(void)state;
	stage->members[0].member->options.connections_max = 4;
	for (unsigned i = 0; i < 3; i++)
		open_user(1, (struct synod_extra_options){0});
	write_for(user, 1000);
	assert_undisturbed(user, 0);
	assert_int_equal(user->refusals, 0);
	close_last_user();
	write_until_at(user, 0, 500);
}

/* Make the clients of member 1 those of a user with the limits TEXT. */
static void
limit_clients(const char *text)
{
	struct clients *clients = stage->members[1].member->clients;
	struct buffer list = BUFFER_EMPTY;

	pack_array(&list, 1);
	pack_array(&list, 2);
	pack_string(&list, slice_of("app"));
	pack_binary(&list, slice_of(text));
	limits_set_users(clients_limits(clients), buffer_slice(&list));
	buffer_fini(&list);
	for (struct client *client = clients_first(clients); client != NULL; client = client->next)
		assert_true(client->is_gone || clients_become(clients, client, "app", NULL));
}

static void
writer_stays_if_the_limits_of_the_leader_could_affect_it(void **state)
{
	struct user *user = open_at_follower();

	(void)state;
	limit_clients("requests=1000");
	write_for(user, 700);
	assert_undisturbed(user, 0);
	user->events = user->written;
	watch_data(user);
	limit_clients("watches=10");
	write_for(user, 700);
	assert_undisturbed(user, 0);
	limit_clients("watches=1000000");
	write_for(user, 700);
	assert_undisturbed(user, 1);
}

static void
member_that_hangs_during_a_move_delays_calls_only_briefly(void **state)
{
	struct user *user = open_at_follower();
	uint64_t start_ms;

	(void)state;
	write_data(user);
	await_idle(user);
	suggest(user, 2);
	while (user->synod->session->move.state != MOVE_CONFIRMING)
		stage_run(stage, 1);
	stage->members[2].is_asleep = true;
	start_ms = now_ms();
	write_data(user);
	await_idle(user);
	assert_in_range(now_ms() - start_ms, MOVE_HOLD_MS, 3 * MOVE_HOLD_MS);
	assert_undisturbed(user, 0);
	stage->members[2].is_asleep = false;
}

/* ---- what a move carries along ---- */

static void
watch_gets_each_change_once_across_moves(void **state)
{
	struct user *watcher = open_at_follower();
	struct user *writer = open_user(1, (struct synod_extra_options){0});

	(void)state;
	watch_data(watcher);
	for (unsigned i = 0; i < 6; i++) {
		suggest(watcher, (i + 2) % 3);
		for (unsigned k = 0; k < 30; k++, stage_run(stage, 2))
			write_data(writer);
	}
	stage_run(stage, 200);
	assert_int_equal(watcher->events, 180);
	assert_undisturbed(watcher, 6);
}

static void
one_shot_watch_moves_along_unless_it_awaits_a_creation(void **state)
{
	struct user *user = open_at_follower();

	(void)state;
	put(user, "/old", SYNOD_PERSISTENT);
	await_idle(user);
	watch_once(user, "/old");
	watch_once(user, "/new");
	suggest(user, 2);
	stage_run(stage, 200);
	assert_undisturbed(user, 0);
	put(user, "/new", SYNOD_PERSISTENT);
	await_idle(user);
	suggest(user, 2);
	stage_run(stage, 200);
	assert_int_equal(user->notifications, 1);
	put(user, "/old", SYNOD_PERSISTENT);
	await_idle(user);
	assert_int_equal(user->notifications, 2);
	assert_undisturbed(user, 1);
}

static void
handle_closes_at_any_step_of_a_move(void **state)
{
	(void)state;
	for (unsigned ms = 0; ms < 30; ms += 2) {
		struct user *user = open_at_follower();

		put(user, "/mine", SYNOD_EPHEMERAL);
		await_idle(user);
		suggest(user, 2);
		stage_run(stage, ms);
		close_last_user();
	}
	stage_run(stage, 100);
	assert_int_equal(sessions_count(stage->members[0].member->sessions), 0);
	assert_int_equal(clients_count(stage->members[2].member->clients), 0);
}

/* ---- spreading ---- */

static void
clients_of_a_lost_member_spread_and_return_gradually(void **state)
{
	uint64_t moves;

	(void)state;
	while (user_count < USERS_MAX)
		open_user_at(4, ALL, (struct synod_extra_options){0});
	stage->members[4].member->loads =
		(struct loads){0}; /* it knows no member to move them to */
	stage_stop(stage, 4);
	stage_run(stage, 100);
	assert_int_equal(count_moves(), 0);
	for (unsigned i = 0; i < 4; i++)
		assert_in_range(count_at(i), 5, 28);
	stage_run(stage, 15000);
	assert_int_equal(stage_start(stage, 4), SYNOD_OK);
	moves = count_moves();
	stage_run(stage, 2500);
	assert_int_equal(count_at(4), 0); /* it may fail again */
	stage_run(stage, 10000);
	for (unsigned i = 0; i < 5; i++)
		for (unsigned k = 0; k < 5; k++)
			assert_true(count_at(i) <= count_at(k) + PLACEMENT_SLACK);
	assert_in_range(count_moves() - moves, 1, USERS_MAX / 4);
	moves = count_moves();
	stage_run(stage, 5000);
	assert_int_equal(count_moves(), moves);
}

static void
added_member_gets_clients_that_named_all_earlier_ones(void **state)
{
	const struct operation add = {.op = OP_MEMBER_ADD,
	                              .member = slice_of("d"),
	                              .address = slice_of(stage_next_peers(stage)),
	                              .secret = slice_of(STAGE_TOKEN)};
	struct caller caller;

	(void)state;
	while (user_count < 24)
		open_user_at(user_count % 3, ALL, (struct synod_extra_options){0});
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 10000);
	assert_int_equal(caller_result(&caller, caller_request(&caller, &add)), SYNOD_OK);
	caller_close(&caller);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_run(stage, 12000);
	assert_in_range(count_at(3), 3, 6);
}

static void
hints_have_a_bounded_rate(void **state)
{
	uint64_t start_ms;

	(void)state;
	while (user_count < USERS_MAX)
		open_user_at(1, 2, (struct synod_extra_options){.site = "east"});
	restart_in_site(2, "east");
	while (count_moves() == 0)
		stage_run(stage, 1);
	start_ms = now_ms();
	while (count_at(2) < USERS_MAX && now_ms() < start_ms + 5000)
		stage_run(stage, 10);
	assert_in_range(now_ms() - start_ms, 800 * USERS_MAX / PLACEMENT_RATE, 2000);
}

/* ---- sites ---- */

static void
client_prefers_its_site_falls_back_and_returns(void **state)
{
	struct user *user = &users[0];
	unsigned displaced;

	(void)state;
	restart_in_site(3, "east");
	restart_in_site(4, "east");
	stage_run(stage, 4000);
	while (user_count < 8)
		open_user_at(0, 1, (struct synod_extra_options){.site = "east"});
	stage_run(stage, 200);
	assert_int_equal(count_at(3) + count_at(4), 8);
	write_for(user, 1000); /* the leader is elsewhere */
	assert_undisturbed(user, 1);
	displaced = count_at(3);
	stage_stop(stage, 3);
	stage_run(stage, 50);
	assert_int_equal(count_at(4), 8);
	assert_int_equal(count_moves(), 8 + displaced); /* each one went there directly */
	stage_stop(stage, 4);
	write_until_at(user, 0, 1000);
	assert_int_equal(stage_start(stage, 3), SYNOD_OK);
	stage_run(stage, 6000);
	assert_int_equal(count_at(3), 8);
}

/* ---- before a stop ---- */

/* Return how long it takes to stop member INDEX. */
static uint64_t
stop_ms(unsigned index)
{
	uint64_t start_ms = now_ms();

	stage_stop(stage, index);
	return now_ms() - start_ms;
}

static void
stopping_leader_moves_its_clients_and_hands_over(void **state)
{
	(void)state;
	stage_run(stage, 3000);
	for (unsigned i = 0; i < 4; i++)
		put(open_user_at(0, ALL, (struct synod_extra_options){0}), i ? "/a" : "/b",
		    SYNOD_PERSISTENT);
	stage_run(stage, 100);
	assert_in_range(stop_ms(0), 0, 200);
	stage_run(stage, 50);
	assert_true(stage_leader(stage) > 0);
	for (unsigned i = 0; i < user_count; i++)
		assert_undisturbed(&users[i], 1);
}

static void
stop_does_not_wait_for_clients_that_cannot_move(void **state)
{
	(void)state;
	open_user_at(1, ALL, (struct synod_extra_options){.moves = SYNOD_MOVES_OFF});
	stage_run(stage, 100);
	assert_in_range(stop_ms(1), 0, 20);
}

static void
stop_does_not_wait_if_no_member_can_take_the_clients(void **state)
{
	(void)state;
	open_at_follower();
	open_user_at(0, ALL, (struct synod_extra_options){0});
	stage->members[0].member->options.connections_max = 1;
	stage_stop(stage, 2);
	stage_run(stage, 50);
	assert_in_range(stop_ms(1), 0, 20);
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
}

static void
client_that_declines_delays_a_stop_by_one_round(void **state)
{
	(void)state;
	watch_once(open_at_follower(), "/missing");
	assert_in_range(stop_ms(1), 1000, 1100);
}

static bool
is_closing(void *context)
{
	return ((struct member *)context)->shutdown.is_closing;
}

static void
stop_ends_in_time_although_clients_keep_leaving(void **state)
{
	struct member *member = stage->members[1].member;
	uint64_t start_ms;

	(void)state;
	for (unsigned i = 0; i < 15; i++)
		watch_once(open_at_follower(), "/missing");
	member_begin_stop(member);
	for (start_ms = now_ms(); !stage_run_until(stage, 500, is_closing, member);)
		close_last_user();
	assert_in_range(now_ms() - start_ms, 3000, 4100);
}

static void
invalid_preferences_are_refused(void **state)
{
	const struct synod_extra_options site = {.site = "far east"}, moves = {.moves = 4};
	struct synod *synod;

	(void)state;
	assert_int_equal(synod_open(&(struct synod_options){.extra = &site}, &synod),
	                 SYNOD_BAD_CONFIG);
	assert_int_equal(synod_open(&(struct synod_options){.extra = &moves}, &synod),
	                 SYNOD_BAD_CONFIG);
}

#define TEST(name)      cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define TEST_FIVE(name) cmocka_unit_test_setup_teardown(name, set_up_five, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(writer_follows_the_leader_without_noticing),
		TEST(writer_soon_leaves_a_leader_that_falls_silent),
		TEST(readers_watchers_and_occasional_writers_stay),
		TEST(writer_moves_only_where_its_user_allows),
		TEST(writer_finds_a_leader_that_advertises_another_address),
		TEST(unreachable_leader_is_tried_ever_more_rarely),
		TEST(failed_move_is_not_tried_again_at_once),
		TEST(crowded_leader_gets_no_writers),
		TEST(writer_stays_if_the_limits_of_the_leader_could_affect_it),
		TEST(member_that_hangs_during_a_move_delays_calls_only_briefly),
		TEST(watch_gets_each_change_once_across_moves),
		TEST(one_shot_watch_moves_along_unless_it_awaits_a_creation),
		TEST(handle_closes_at_any_step_of_a_move),
		TEST_FIVE(clients_of_a_lost_member_spread_and_return_gradually),
		TEST(added_member_gets_clients_that_named_all_earlier_ones),
		TEST(hints_have_a_bounded_rate),
		TEST_FIVE(client_prefers_its_site_falls_back_and_returns),
		TEST(stopping_leader_moves_its_clients_and_hands_over),
		TEST(stop_does_not_wait_for_clients_that_cannot_move),
		TEST(stop_does_not_wait_if_no_member_can_take_the_clients),
		TEST(client_that_declines_delays_a_stop_by_one_round),
		TEST(stop_ends_in_time_although_clients_keep_leaving),
		cmocka_unit_test(invalid_preferences_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
