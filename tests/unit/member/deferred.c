/* Deferred replication at whole members, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define TIMEOUT_MS 30000
/* From a request to its response, with one round trip between members. */
#define PROMPT_US (5 * FAKE_WORLD_DELAY_US)

struct fixture {
	struct stage *stage;
	struct caller writer; /* at the leader */
	struct caller readers[3];
	uint64_t revision; /* of the last write */
};

static uint64_t
now_us(const struct fixture *fixture)
{
	return clock_now_us(fake_world_clock(fixture->stage->world));
}

/* Return how long the response to XID takes, and note its revision. */
static uint64_t
await_us(struct fixture *fixture, struct caller *caller, uint64_t xid)
{
	uint64_t begin_us = now_us(fixture);
	const struct told *told = caller_await(caller, xid, 1000);

	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	fixture->revision = told->revision;
	return now_us(fixture) - begin_us;
}

static uint64_t
write_us(struct fixture *fixture)
{
	return await_us(fixture, &fixture->writer,
	                caller_write(&fixture->writer, OP_PUT, "/a", "x"));
}

static bool
is_behind(const struct fixture *fixture, unsigned index)
{
	const struct stage_member *members = fixture->stage->members;

	return members[index].member->view.length < members[0].member->view.length;
}

/* Write until a follower lacks a value that is chosen, and return its index. */
static unsigned
write_until_deferred(struct fixture *fixture)
{
	for (unsigned i = 0; i < 50; i++) {
		assert_in_range(write_us(fixture), 0, PROMPT_US);
		if (is_behind(fixture, 1) || is_behind(fixture, 2))
			return is_behind(fixture, 1) ? 1 : 2;
	}
	fail_msg("no follower is deferred");
	return 0;
}

static void
begin(struct fixture *fixture)
{
	*fixture = (struct fixture){.stage = stage_new(3)};
	caller_open(&fixture->writer, fixture->stage, 0);
	caller_open_session(&fixture->writer, TIMEOUT_MS);
	for (unsigned i = 1; i < 3; i++)
		caller_open(&fixture->readers[i], fixture->stage, i);
	stage_run(fixture->stage, 1500);
}

static void
end(struct fixture *fixture)
{
	caller_close(&fixture->writer);
	for (unsigned i = 1; i < 3; i++)
		caller_close(&fixture->readers[i]);
	stage_free(fixture->stage);
}

static void
read_ends_deferring_until_reads_stop(void **state)
{
	const enum consistency kinds[] = {CONSISTENCY_LINEARIZABLE, CONSISTENCY_AT_LEAST};
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	for (unsigned kind = 0; kind < 2; kind++) {
		unsigned index = write_until_deferred(&fixture);
		struct caller *reader = &fixture.readers[index];
		uint64_t xid = caller_read(reader, "/a", kinds[kind], fixture.revision);

		/* A linearizable read has a second round trip, which confirms the leader. */
		assert_in_range(await_us(&fixture, reader, xid), 0,
		                PROMPT_US + 2 * FAKE_WORLD_DELAY_US);
		for (unsigned i = 0; i < 20; i++) {
			write_us(&fixture);
			assert_false(is_behind(&fixture, index));
		}
		stage_run(fixture.stage, 1500);
	}
	end(&fixture);
}

static void
frozen_follower_delays_one_write_briefly(void **state)
{
	struct fixture fixture;
	struct stage_member *prompt;

	(void)state;
	begin(&fixture);
	prompt = &fixture.stage->members[3 - write_until_deferred(&fixture)];
	prompt->is_asleep = true;
	assert_in_range(write_us(&fixture), 0, PAXOS_DEFER_STALL_MS * 1000 + 1000 + PROMPT_US);
	for (unsigned i = 0; i < 20; i++)
		assert_in_range(write_us(&fixture), 0, PROMPT_US);
	prompt->is_asleep = false;
	end(&fixture);
}

/* 900 commands arrive within one housekeeping interval. */
static void
follower_without_reads_applies_large_batches(void **state)
{
	struct fixture fixture;
	const struct member *follower;
	uint64_t applied;
	unsigned batches = 0;

	(void)state;
	begin(&fixture);
	follower = fixture.stage->members[3 - write_until_deferred(&fixture)].member;
	applied = follower->applied;
	for (unsigned round = 0; round < 15; round++) {
		for (unsigned i = 1; i < 60; i++)
			caller_write(&fixture.writer, OP_PUT, "/a", "x");
		write_us(&fixture);
		batches += follower->applied != applied;
		applied = follower->applied;
	}
	assert_in_range(batches, 0, 2);
	end(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(read_ends_deferring_until_reads_stop),
		cmocka_unit_test(frozen_follower_delays_one_write_briefly),
		cmocka_unit_test(follower_without_reads_applies_large_batches),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
