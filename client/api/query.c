/* Questions to particular members, in an actor that lives as long as their connections. */
#include "client/api/query.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define TIMEOUT_DEFAULT_MS 2000
#define HEDGE_MAX_MS       500
#define EXTENSIONS_MAX     6 /* glibc gives up on a name server after 10 s */

enum ask_item {
	ASK_ITEM_START = 1,
	ASK_ITEM_TIMEOUT,
	ASK_ITEM_HEDGE,
	ASK_ITEM_NEXT,
	ASK_ITEM_CLOSE,
};

struct round {
	struct synod *synod;
	struct actor *actor;
	struct timer *timer;
	struct timer *hedge_timer;
	struct actor_item hedge_item;
	struct actor_item start_item;
	struct actor_item timeout_item;
	struct question *questions;
	unsigned count;
	unsigned open_count;
	query_is_final *is_final; /* may be NULL */
	struct buffer login;
	struct buffer hello;
	unsigned timeout_ms;
	unsigned extensions_left; /* further timeouts, for slow name lookups */
	struct waiter waiter;
	struct cancel_link cancel; /* of the thread that asks */
	struct cancel_link ending; /* of the handle */
	atomic_bool is_late;       /* timeout_item has been posted */
	atomic_bool is_cancelled;
	bool is_awaited; /* (actor) the caller waits */
};

/* The request with the xid N + 1 has the place N % SERIES_WINDOW. */
struct series {
	struct round round; /* first: the actor's owner */
	struct actor_item next_item, close_item;
	/* The actor changes these only while the caller waits. */
	struct buffer requests[SERIES_WINDOW];
	uint64_t added, sent, taken;
	struct buffer response;
	struct buffer responses[SERIES_WINDOW]; /* (actor) */
};

static void
wake(struct round *round)
{
	struct loop *loop = round->synod->loop;

	if (!round->is_awaited)
		return;
	round->is_awaited = false;
	waiter_finish(&round->waiter, SYNOD_OK, NULL);
	if (loop != NULL && loop->notify != NULL) /* this did not happen in a turn of the loop */
		loop_stir(loop);
}

static void
leave(struct round *round)
{
	if (--round->open_count == 0)
		wake(round);
}

static void
on_end(struct question *question)
{
	struct round *round = question->context;

	if (question->error == SYNOD_OK && round->is_final != NULL &&
	    round->is_final(question->result, question->target.member))
		for (unsigned i = 0; i < round->count; i++)
			question_settle(&round->questions[i], SYNOD_CLOSED, NULL);
	leave(round);
}

/* ---- the actor ---- */

/* A cancellation sets the timer too, so it is checked after the timer is set here. */
static void
on_timeout(struct round *round)
{
	bool may_extend = false;

	for (unsigned i = 0; i < round->count && round->extensions_left > 0; i++)
		may_extend |= round->questions[i].was_resolving && !round->questions[i].is_settled;
	if (may_extend) {
		round->extensions_left--;
		atomic_store(&round->is_late, false);
		round->timer->ops->timer_set(round->timer, round->timeout_ms);
		may_extend = !atomic_load(&round->is_cancelled);
	}
	for (unsigned i = 0; i < round->count; i++) {
		struct question *question = &round->questions[i];

		if (!may_extend || !question->was_resolving)
			question_settle(question, SYNOD_TIMEOUT, error_text(SYNOD_TIMEOUT));
		question->was_resolving = false;
	}
}

/* The caller frees the timer once the round is over, so it must not be set after that. */
static void
schedule_hedge(struct round *round)
{
	unsigned delay_ms = round->timeout_ms / ROUTE_SAMPLES + 1;

	if (round->open_count > 0)
		transport_timer_set(round->hedge_timer,
		                    delay_ms < HEDGE_MAX_MS ? delay_ms : HEDGE_MAX_MS);
}

/* Give the waiting caller the oldest response, if it has arrived or never will. */
static void
deliver(struct series *series)
{
	struct buffer *oldest = &series->responses[series->taken % SERIES_WINDOW];

	if (!series->round.is_awaited || (oldest->size == 0 && series->round.open_count > 0))
		return;
	series->response = *oldest;
	*oldest = (struct buffer)BUFFER_EMPTY;
	series->taken++;
	wake(&series->round);
}

static void
on_response(struct question *question, struct slice frame)
{
	struct series *series = question->context;
	struct response response;
	struct buffer *place;

	if (response_decode(frame, &response) != SYNOD_OK || response.xid <= series->taken ||
	    response.xid > series->sent) {
		question_settle(question, SYNOD_BAD_MESSAGE, NULL);
		return;
	}
	place = &series->responses[(response.xid - 1) % SERIES_WINDOW];
	buffer_clear(place);
	buffer_append(place, frame.bytes, frame.size);
	if (place->failed)
		question_settle(question, SYNOD_NO_MEMORY, NULL);
	else
		deliver(series);
}

static void
on_next(struct series *series)
{
	struct question *question = series->round.questions;

	series->round.is_awaited = true;
	while (series->sent < series->added && !question->is_settled) {
		struct slice body = buffer_slice(&series->requests[series->sent % SERIES_WINDOW]);

		question_send(question, ++series->sent, body);
	}
	deliver(series);
}

static void
on_close(struct round *round)
{
	round->is_awaited = true;
	if (round->open_count == 0)
		wake(round);
	else
		question_settle(round->questions, SYNOD_CLOSED, NULL);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct round *round = owner;
	uint64_t now_ms = clock_now_ms(round->synod->clock);

	if (connection_is_item(item)) {
		connection_on_item(item, now_ms);
	} else if (item->kind == ASK_ITEM_START) {
		round->is_awaited = true;
		round->open_count = round->count + 1; /* until all have been asked */
		for (unsigned i = 0; i < round->count; i++)
			question_ask(&round->questions[i], round->timeout_ms, now_ms);
		schedule_hedge(round);
		leave(round);
	} else if (item->kind == ASK_ITEM_HEDGE) {
		for (unsigned i = 0; i < round->count; i++)
			question_hedge(&round->questions[i], now_ms);
		schedule_hedge(round);
	} else if (item->kind == ASK_ITEM_NEXT) {
		on_next(owner);
	} else if (item->kind == ASK_ITEM_CLOSE) {
		on_close(round);
	} else {
		on_timeout(round);
	}
}

static const struct actor_handler actor_handler = {on_item, NULL};

static void
on_timer(void *context)
{
	struct round *round = context;

	if (!atomic_exchange(&round->is_late, true))
		actor_post(round->actor, &round->timeout_item);
}

static void
on_hedge_timer(void *context)
{
	struct round *round = context;

	actor_post(round->actor, &round->hedge_item);
}

/* As if time had run out. */
static void
on_cancel(void *context)
{
	struct round *round = context;

	atomic_store(&round->is_cancelled, true);
	round->timer->ops->timer_set(round->timer, 0);
}

static void
post_and_wait(struct round *round, struct actor_item *item)
{
	waiter_init(&round->waiter, false);
	actor_post(round->actor, item);
	loop_wait(round->synod->loop, &round->waiter);
}

/* The same within the round's timeout, unless the call is cancelled. */
static void
run(struct round *round, struct actor_item *item)
{
	round->timer->ops->timer_set(round->timer, round->timeout_ms);
	if (cancel_join(&round->ending, round->synod->ending) == SYNOD_OK &&
	    cancel_join(&round->cancel, cancel_of_thread()) == SYNOD_OK)
		post_and_wait(round, item);
	cancel_part(&round->cancel);
	cancel_part(&round->ending);
}

/* Why the answers do not count, if they do not. */
static int
reason_of(const struct synod *synod)
{
	if (cancel_was_called(synod->ending))
		return SYNOD_CLOSED;
	return cancel_was_called(cancel_of_thread()) ? SYNOD_CANCELLED : SYNOD_OK;
}

/* An address from the user may lead to several members.  A longer list has its own redundancy. */
static unsigned
spare_attempts(struct synod *synod, const char *address)
{
	unsigned given = synod->endpoints.given_count;

	for (unsigned i = 0; i < given && given < ROUTE_SAMPLES && synod->network == NULL; i++)
		if (strcmp(endpoints_at(&synod->endpoints, i), address) == 0)
			return ROUTE_SAMPLES / given - 1;
	return 0;
}

static void
prepare(struct round *round, const struct answer *answers, uint8_t op, struct slice body)
{
	for (unsigned i = 0; i < round->count; i++)
		round->questions[i] = (struct question){
			.transport = round->synod->transport,
			.actor = round->actor,
			.address = answers[i].address,
			.target = answers[i].target,
			.spare_attempts = spare_attempts(round->synod, answers[i].address),
			.hello = buffer_slice(&round->hello),
			.login = buffer_slice(&round->login),
			.op = op,
			.body = body,
			.on_end = on_end,
			.context = round,
		};
}

/* What was answered, and its memory. */
static void
take_answers(const struct round *round, struct answer *answers)
{
	for (unsigned i = 0; i < round->count; i++) {
		const struct question *question = &round->questions[i];

		answers[i].target = question->target;
		answers[i].error = question->error;
		memcpy(answers[i].text, question->text, sizeof answers[i].text);
		answers[i].frame = question->frame;
		answers[i].result = question->result;
	}
}

/* Returns false without memory.  Call round_stop() and round_fini() in either case. */
static bool
round_init(struct round *round, struct synod *synod, unsigned count, unsigned timeout_ms)
{
	struct transport *transport = synod->transport;
	char why[TLS_WHY_SIZE];

	*round = (struct round){
		.synod = synod,
		.count = count,
		.timeout_ms = timeout_ms != 0 ? timeout_ms : TIMEOUT_DEFAULT_MS,
		.extensions_left = timeout_ms != 0 ? 0 : EXTENSIONS_MAX,
		.cancel = {.wake = on_cancel, .context = round},
		.ending = {.wake = on_cancel, .context = round},
		.start_item.kind = ASK_ITEM_START,
		.timeout_item.kind = ASK_ITEM_TIMEOUT,
		.hedge_item.kind = ASK_ITEM_HEDGE,
	};
	(void)handle_identity_reload(synod, &round->login, NULL,
	                             why); /* else the last valid login */
	uplink_write_hello(&round->hello);
	round->questions = calloc(count, sizeof *round->questions);
	round->timer = transport->ops->timer_new(transport, on_timer, round);
	round->hedge_timer = transport->ops->timer_new(transport, on_hedge_timer, round);
	round->actor = actor_new("synod-ask", ACTOR_STRAND, &actor_handler, round);
	return round->questions != NULL && round->timer != NULL && round->hedge_timer != NULL &&
	       round->actor != NULL && !round->hello.failed && !round->login.failed;
}

/* All connections must be gone. */
static void
round_stop(struct round *round)
{
	if (round->timer != NULL)
		round->timer->ops->timer_free(round->timer);
	if (round->hedge_timer != NULL)
		transport_timer_free(round->hedge_timer);
	actor_free(round->actor);
}

static void
round_fini(struct round *round)
{
	free(round->questions);
	buffer_fini(&round->hello);
	buffer_fini(&round->login);
}

static int
query_until(struct synod *synod, struct answer *answers, unsigned count, uint8_t op,
            struct slice body, unsigned timeout_ms, query_is_final *is_final)
{
	struct round round;
	bool is_possible = round_init(&round, synod, count, timeout_ms);

	if (is_possible) {
		round.is_final = is_final;
		prepare(&round, answers, op, body);
		run(&round, &round.start_item);
	}
	round_stop(&round);
	if (is_possible)
		take_answers(&round, answers);
	round_fini(&round);
	return is_possible ? reason_of(synod) : SYNOD_NO_MEMORY;
}

int
query(struct synod *synod, struct answer *answers, unsigned count, uint8_t op, struct slice body,
      unsigned timeout_ms)
{
	return query_until(synod, answers, count, op, body, timeout_ms, NULL);
}

/* ---- a series ---- */

struct series *
series_new(struct synod *synod, const struct answer *to, uint8_t op, unsigned timeout_ms)
{
	struct series *series = calloc(1, sizeof *series);

	if (series == NULL)
		return NULL;
	series->next_item.kind = ASK_ITEM_NEXT;
	series->close_item.kind = ASK_ITEM_CLOSE;
	if (!round_init(&series->round, synod, 1, timeout_ms)) {
		series_free(series);
		return NULL;
	}
	prepare(&series->round, to, op, (struct slice){0});
	series->round.questions->on_response = on_response;
	return series;
}

void
series_add(struct series *series, struct buffer body)
{
	struct buffer *place = &series->requests[series->added++ % SERIES_WINDOW];

	buffer_fini(place);
	*place = body;
}

/* The first request goes out with the handshake, and the others once it has been answered. */
int
series_next(struct series *series, struct answer *answer)
{
	struct round *round = &series->round;
	struct response response;
	bool is_first = series->sent == 0;
	int error;

	if (is_first) {
		round->questions->body = buffer_slice(&series->requests[0]);
		series->sent = 1;
	}
	run(round, is_first ? &round->start_item : &series->next_item);
	error = reason_of(round->synod);
	answer->frame = series->response;
	series->response = (struct buffer)BUFFER_EMPTY;
	if (error != SYNOD_OK)
		return error;
	if (answer->frame.size == 0) {
		answer_fini(answer);
		take_answers(round, answer);
		return SYNOD_OK;
	}
	CHECK(response_decode(buffer_slice(&answer->frame), &response) == SYNOD_OK);
	answer->target = round->questions->target;
	answer->error = response.error;
	answer->result = response.result;
	if (response.error != SYNOD_OK)
		question_error_text(response.result, answer->text);
	return SYNOD_OK;
}

void
series_free(struct series *series)
{
	if (series == NULL)
		return;
	if (series->sent > 0)
		post_and_wait(&series->round, &series->close_item);
	round_stop(&series->round);
	round_fini(&series->round);
	for (unsigned i = 0; i < SERIES_WINDOW; i++) {
		buffer_fini(&series->requests[i]);
		buffer_fini(&series->responses[i]);
	}
	free(series);
}

void
answer_fini(struct answer *answer)
{
	buffer_fini(&answer->frame);
}

struct answer *
answers_new(struct synod *synod, unsigned *count)
{
	struct answer *answers;

	*count = endpoints_count(&synod->endpoints);
	answers = calloc(*count, sizeof *answers);
	for (unsigned i = 0; answers != NULL && i < *count; i++)
		answers[i].address = endpoints_at(&synod->endpoints, i);
	return answers;
}

int
query_all(struct synod *synod, uint8_t op, struct slice body, unsigned timeout_ms,
          query_is_final *is_final, struct answer **answers, unsigned *count)
{
	*answers = answers_new(synod, count);
	if (*answers == NULL)
		return SYNOD_NO_MEMORY;
	return query_until(synod, *answers, *count, op, body, timeout_ms, is_final);
}

void
answers_free(struct answer *answers, unsigned count)
{
	for (unsigned i = 0; answers != NULL && i < count; i++)
		answer_fini(&answers[i]);
	free(answers);
}

/* A line that failed, which is no failure of ours. */
static bool
is_of_line(int error)
{
	return error == SYNOD_IO || error == SYNOD_CLOSED || error == SYNOD_TIMEOUT;
}

int
query_error(struct synod *synod, const struct answer *answers, unsigned count)
{
	struct endpoint_problem problems[ENDPOINTS_MAX];
	char text[UPLINK_TEXT_MAX];
	int error = SYNOD_TIMEOUT;

	for (unsigned i = count; i > 0; i--)
		if (answers[i - 1].frame.size > 0 && answers[i - 1].error != SYNOD_OK)
			return answers[i - 1].error;
	for (unsigned i = 0; i < count; i++) {
		const struct answer *answer = &answers[i];

		problems[i] = (struct endpoint_problem){
			answer->address,
			answer->text[0] ? answer->text : error_text(answer->error)};
		if (!is_of_line(answer->error))
			error = answer->error;
	}
	endpoints_describe(problems, count, text, sizeof text);
	session_note_trouble(synod->session, error, text);
	return error;
}

int
query_begin(struct synod *synod, const void *result)
{
	int error;

	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	error = synod_enter(synod);
	if (error == SYNOD_OK && synod->mode == ACTOR_MANUAL && synod->loop == NULL) {
		error = SYNOD_UNSUPPORTED;
		synod_leave(synod);
	}
	return error;
}

void
query_end(struct synod *synod)
{
	synod_leave(synod);
}
