/* Joining: asking for the place that was made for this machine. */
#include "server/member/startup/joining.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "server/base/log.h"
#include "server/member/member.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"
#include "shared/net/question.h"

#define ANSWER_MS 3000 /* from each member */
#define PAUSE_MS  100  /* before all are asked again */
#define LOOK_MS   2
#define NEWS_MS   5000

/* ---- one question ---- */

enum {
	ITEM_ASK = 1,
	ITEM_LATE,
};

struct asking {
	struct question *question;
	struct clock *clock;
	struct actor_item ask_item;
	struct actor_item late_item;
	atomic_bool is_over;
};

static void
on_end(struct question *question)
{
	struct asking *asking = question->context;

	atomic_store(&asking->is_over, true);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct asking *asking = owner;

	if (connection_is_item(item))
		connection_on_item(item, clock_now_ms(asking->clock));
	else if (item->kind == ITEM_ASK)
		question_ask(asking->question, ANSWER_MS, clock_now_ms(asking->clock));
	else
		question_settle(asking->question, SYNOD_TIMEOUT, error_text(SYNOD_TIMEOUT));
}

static void
pause_ms(unsigned ms)
{
	struct timespec pause = {.tv_nsec = ms * 1000000L};

	nanosleep(&pause, NULL);
}

void
joining_put(struct question *question, struct clock *clock)
{
	static const struct actor_handler handler = {on_item, NULL};
	struct asking asking = {.question = question, .clock = clock};
	uint64_t late_ms = clock_now_ms(clock) + ANSWER_MS;
	bool is_late = false;

	question->actor = actor_new("joining", ACTOR_STRAND, &handler, &asking);
	CHECK(question->actor != NULL);
	question->on_end = on_end;
	question->context = &asking;
	asking.ask_item.kind = ITEM_ASK;
	asking.late_item.kind = ITEM_LATE;
	actor_post(question->actor, &asking.ask_item);
	while (!atomic_load(&asking.is_over)) {
		if (!is_late && clock_now_ms(clock) >= late_ms) {
			is_late = true;
			actor_post(question->actor, &asking.late_item);
		}
		pause_ms(LOOK_MS);
	}
	actor_free(question->actor);
	question->context = NULL;
}

/* ---- all members, in turn ---- */

struct round {
	const struct joining *joining;
	struct endpoints endpoints;
	struct buffer hello, body;
	struct configuration *configuration;
	struct endpoint_problem problems[ENDPOINTS_MAX]; /* of those asked in this round */
	char texts[ENDPOINTS_MAX][128];
	unsigned dials[ENDPOINTS_MAX]; /* each round begins at the next address of a name */
	unsigned asked;
	bool is_ensemble_busy; /* according to one of those */
};

static void
write_words(struct round *round, const uint8_t disk_id[DISK_ID_SIZE])
{
	const struct joining *joining = round->joining;
	const struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_CLIENT,
		.name = slice_of(joining->name),
		.software = slice_of(joining->software),
	};
	const struct operation join = {
		.op = OP_JOIN,
		.member = slice_of(joining->name),
		.secret = slice_of(joining->token),
		.disk = {disk_id, DISK_ID_SIZE},
	};
	size_t begin = frame_begin(&round->hello, FRAME_HELLO);

	hello_encode(&round->hello, &hello);
	frame_end(&round->hello, begin);
	request_body_encode(&round->body, &join);
	CHECK(!round->hello.failed);
	CHECK(!round->body.failed);
}

/* Another member, or the same one later, may have a better answer. */
static bool
is_passing(int error)
{
	switch (error) {
	case SYNOD_NO_MEMBER:
	case SYNOD_WRONG_TOKEN:
	case SYNOD_JOINED:
	case SYNOD_BAD_ARGUMENT: return false;
	default: return true;
	}
}

/* These end without a change of this member's command: the ensemble is slow or has no quorum. */
static bool
is_delay(int error)
{
	switch (error) {
	case SYNOD_RETRY:
	case SYNOD_BUSY:
	case SYNOD_TIMEOUT:
	case SYNOD_UNKNOWN:
	case SYNOD_NO_QUORUM:
	case SYNOD_NOT_READY: return true;
	default: return false;
	}
}

static bool
is_admitted(struct configuration *configuration, const char *name)
{
	const struct configured *self = configuration_named(configuration, slice_of(name));

	return self != NULL && self->standing >= STANDING_LEARNER;
}

/* SYNOD_OK; RETRY: the place is taken, but the members do not count on it yet. */
static int
ask_one(struct round *round, unsigned index)
{
	struct question question = {
		.transport = round->joining->transport,
		.address = endpoints_at(&round->endpoints, index),
		.target.nth = round->dials[index]++,
		.hello = buffer_slice(&round->hello),
		.op = OP_JOIN,
		.body = buffer_slice(&round->body),
	};
	int error;

	joining_put(&question, round->joining->clock);
	error = question.error;
	if (error == SYNOD_OK)
		error = configuration_decode(question.result, round->configuration);
	else
		snprintf(round->texts[index], sizeof round->texts[index], "%.127s",
		         question.text[0] ? question.text : error_text(error));
	if (error == SYNOD_OK && !is_admitted(round->configuration, round->joining->name)) {
		error = SYNOD_RETRY;
		snprintf(round->texts[index], sizeof round->texts[index],
		         "the join is registered and is waiting for a majority of the voters");
	}
	round->asked = index + 1;
	round->is_ensemble_busy |= is_delay(error);
	round->problems[index] = (struct endpoint_problem){question.address, round->texts[index]};
	question_fini(&question);
	return error;
}

/* The first answer that settles it. */
static int
ask_all(struct round *round)
{
	int error = SYNOD_RETRY;

	round->asked = 0;
	round->is_ensemble_busy = false;
	for (unsigned i = 0; i < endpoints_count(&round->endpoints) && is_passing(error) &&
	                     error != SYNOD_OK && !round->joining->is_given_up();
	     i++)
		error = ask_one(round, i);
	return error;
}

static void
explain(const struct round *round, int error, char *why)
{
	char text[MEMBER_WHY_SIZE / 2] = "";

	if (is_passing(error))
		endpoints_describe(round->problems, round->asked, text, sizeof text);
	else
		snprintf(text, sizeof text, "%s", round->texts[round->asked - 1]);
	snprintf(why, MEMBER_WHY_SIZE, "cannot join the ensemble as \"%s\": %s",
	         round->joining->name, text[0] ? text : error_text(error));
}

static int
ask_until_admitted(struct round *round, char *why)
{
	struct clock *clock = round->joining->clock;
	uint64_t begun_ms = clock_now_ms(clock), news_ms = begun_ms + NEWS_MS;
	int error;

	snprintf(why, MEMBER_WHY_SIZE,
	         "cannot join the ensemble as \"%s\": the process was stopped before it had asked "
	         "a member",
	         round->joining->name);
	while ((error = ask_all(round)) != SYNOD_OK && is_passing(error)) {
		uint64_t now_ms = clock_now_ms(clock);

		if (round->asked > 0)
			explain(round, error, why);
		if (round->is_ensemble_busy)
			begun_ms = now_ms;
		if (now_ms - begun_ms >= JOINING_PATIENCE_MS || round->joining->is_given_up())
			return error;
		if (now_ms >= news_ms)
			log_warning("retrying: %s", why);
		if (now_ms >= news_ms)
			news_ms = now_ms + NEWS_MS;
		pause_ms(PAUSE_MS);
	}
	if (error != SYNOD_OK)
		explain(round, error, why);
	else
		why[0] = '\0';
	return error;
}

int
joining_ask(const struct joining *joining, const uint8_t disk_id[DISK_ID_SIZE],
            struct configuration *configuration, char *why)
{
	struct round round = {.joining = joining, .configuration = configuration};
	int error = endpoints_init(&round.endpoints, joining->members);

	if (error != SYNOD_OK) {
		endpoints_explain(joining->members, why, MEMBER_WHY_SIZE);
		return error;
	}
	write_words(&round, disk_id);
	error = ask_until_admitted(&round, why);
	buffer_fini(&round.hello);
	buffer_fini(&round.body);
	endpoints_fini(&round.endpoints);
	return error;
}

/* ---- the disk's id until there are promise files ---- */

static void
path_of(const char *data, char *path, size_t size)
{
	snprintf(path, size, "%s/joining", data);
}

/* NOT_FOUND, too, for one whose writing was interrupted: nobody has heard of it. */
static int
read_id(struct disk *disk, const char *path, uint8_t disk_id[DISK_ID_SIZE])
{
	static const uint8_t zeroes[DISK_ID_SIZE];
	struct disk_file *file;
	uint64_t size = 0;
	int error = disk->ops->open(disk, path, DISK_READ_ONLY, &file);

	if (error != SYNOD_OK)
		return error;
	error = file->ops->size(file, &size);
	if (error == SYNOD_OK && size != DISK_ID_SIZE)
		error = SYNOD_NOT_FOUND;
	if (error == SYNOD_OK)
		error = file->ops->read(file, 0, disk_id, DISK_ID_SIZE);
	if (error == SYNOD_OK && memcmp(disk_id, zeroes, DISK_ID_SIZE) == 0)
		error = SYNOD_NOT_FOUND;
	file->ops->close(file);
	return error;
}

static int
write_id(struct disk *disk, const char *data, const char *path, const uint8_t disk_id[DISK_ID_SIZE])
{
	struct disk_file *file;
	int error = disk->ops->open(disk, path, DISK_CREATE, &file);

	if (error != SYNOD_OK)
		return error;
	error = file->ops->write(file, 0, disk_id, DISK_ID_SIZE);
	if (error == SYNOD_OK)
		error = file->ops->sync(file);
	file->ops->close(file);
	return error == SYNOD_OK ? disk->ops->sync_directory(disk, data) : error;
}

int
joining_disk_id(struct disk *disk, const char *data, struct clock *clock,
                uint8_t disk_id[DISK_ID_SIZE])
{
	char path[4096 + 16];
	int error;

	path_of(data, path, sizeof path);
	error = read_id(disk, path, disk_id);
	if (error != SYNOD_NOT_FOUND)
		return error;
	clock->ops->random(clock, disk_id, DISK_ID_SIZE);
	return write_id(disk, data, path, disk_id);
}

int
joining_forget(struct disk *disk, const char *data)
{
	char path[4096 + 16];
	int error;

	path_of(data, path, sizeof path);
	error = disk->ops->remove(disk, path);
	if (error == SYNOD_NOT_FOUND)
		return SYNOD_OK;
	return error == SYNOD_OK ? disk->ops->sync_directory(disk, data) : error;
}
