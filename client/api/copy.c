/* A copy of everything, fetched from one member piece by piece. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/api/query.h"
#include "shared/base/error.h"
#include "shared/protocol/missing_files.h"
#include "shared/protocol/piece.h"

#define TIMEOUT_DEFAULT_MS 30000
#define PIECE_TIMEOUT_MS   10000 /* members wait up to 5 s for a revision */
#define AGAIN_MS           100
#define MEMBER_WAIT_MS     3000 /* then another one is asked for a copy of its own */
#define COPIES_MAX         3    /* that may be broken off before time runs out */
#define END_OF_COPY        UINT64_MAX
#define PAGE_BYTES         4096

/* One member's copy, as far as it has come. */
struct fetch {
	struct synod *synod;
	const struct synod_copy_options *options;
	struct synod_copy *copy;
	const char *address;
	struct question_target target;
	uint64_t id; /* 0: not begun */
	uint64_t position;
	uint64_t stride;       /* between the positions of two pieces; 0: unknown */
	struct series *series; /* NULL: there is no connection */
	/* The positions of its unanswered requests. */
	uint64_t asked[SERIES_WINDOW];
	unsigned asked_count;
	uint64_t heard_ms; /* when the last piece came */
	bool is_whole;
	char words[sizeof((struct synod_copy *)0)->message]; /* of the last failure */
};

/* ---- pieces ---- */

static int
write_runs(struct fetch *fetch, struct piece *piece)
{
	struct slice bytes;
	uint64_t offset;

	while (piece_next_run(piece, &offset, &bytes))
		if (fetch->options->write(fetch->options->context, offset, bytes.bytes,
		                          bytes.size) != 0)
			return SYNOD_CANCELLED;
	return SYNOD_OK;
}

static int
take_piece(struct fetch *fetch, struct slice result)
{
	struct piece piece;
	int error = piece_decode(result, &piece);

	if (error == SYNOD_OK && piece.next != 0 && piece.next <= fetch->position)
		error = SYNOD_BAD_MESSAGE; /* it would never come to an end */
	if (error != SYNOD_OK)
		return error;
	fetch->id = piece.copy;
	fetch->copy->revision = piece.revision;
	fetch->copy->size_bytes = piece.size_bytes;
	if (piece.next != 0)
		fetch->stride = MAX(fetch->stride, piece.next - fetch->position);
	fetch->position = piece.next;
	fetch->is_whole = piece.next == 0;
	return write_runs(fetch, &piece);
}

static void
disconnect(struct fetch *fetch)
{
	series_free(fetch->series);
	fetch->series = NULL;
	fetch->asked_count = 0;
}

/* Returns false without memory. */
static bool
request(struct fetch *fetch, uint64_t position)
{
	struct operation backup = {
		.op = OP_BACKUP,
		.copy = fetch->id,
		.position = position,
		.at_least = fetch->options->at_least,
	};
	struct buffer body = BUFFER_EMPTY;

	request_body_encode(&body, &backup);
	if (body.failed) {
		buffer_fini(&body);
		return false;
	}
	series_add(fetch->series, body);
	fetch->asked[fetch->asked_count++] = position;
	return true;
}

/*
 * Request the piece at the position and, to keep the link busy, those that are expected to follow.
 * A position beyond the end would abandon the copy, but no copy has fewer positions than pages.
 */
static bool
request_ahead(struct fetch *fetch)
{
	uint64_t pages = fetch->copy->size_bytes / PAGE_BYTES;

	if (fetch->asked_count == 0 && !request(fetch, fetch->position))
		return false;
	while (fetch->asked[0] == fetch->position && fetch->stride != 0 &&
	       fetch->asked_count < SERIES_WINDOW) {
		uint64_t last = fetch->asked[fetch->asked_count - 1];

		if (last >= pages || pages - last <= fetch->stride)
			break;
		if (!request(fetch, last + fetch->stride))
			return false;
	}
	return true;
}

/*
 * Get the piece at the position.  Responses for positions that were wrongly expected are dropped.
 * *IS_ANSWERED: by the member, and not by a broken line.
 */
static int
ask(struct fetch *fetch, struct answer *answer, bool *is_answered)
{
	uint64_t position;
	int error;

	*answer = (struct answer){.address = fetch->address, .target = fetch->target};
	if (fetch->series == NULL)
		fetch->series = series_new(fetch->synod, answer, OP_BACKUP, PIECE_TIMEOUT_MS);
	do {
		answer_fini(answer);
		*answer = (struct answer){.address = fetch->address};
		error = fetch->series != NULL && request_ahead(fetch)
		                ? series_next(fetch->series, answer)
		                : SYNOD_NO_MEMORY;
		*is_answered = answer->frame.size > 0;
		if (error != SYNOD_OK || !*is_answered) {
			disconnect(fetch);
			break;
		}
		position = fetch->asked[0];
		memmove(fetch->asked, fetch->asked + 1, --fetch->asked_count * sizeof position);
	} while (position != fetch->position);
	return error != SYNOD_OK ? error : answer->error;
}

static void
pause_ms(unsigned ms)
{
	const struct timespec time = {.tv_nsec = (long)ms * 1000000};

	nanosleep(&time, NULL);
}

static void
note_words(struct fetch *fetch, int error, const struct answer *answer)
{
	snprintf(fetch->words, sizeof fetch->words, "%.200s: %.300s", fetch->address,
	         answer->text[0] ? answer->text : error_text(error));
}

/* The member has not to keep anything for us any more; if it does not hear it, it gives up by
 * itself. */
static void
end_copy(struct fetch *fetch)
{
	struct answer answer;
	bool is_answered;

	if (fetch->id == 0)
		return;
	if (fetch->asked_count > 0)
		disconnect(fetch);
	fetch->position = END_OF_COPY;
	ask(fetch, &answer, &is_answered);
	answer_fini(&answer);
}

/* All pieces of the copy of one member.  A broken connection is made again for a while. */
static int
fetch_all(struct fetch *fetch)
{
	struct clock *clock = fetch->synod->clock;
	int error = SYNOD_OK;

	fetch->heard_ms = clock_now_ms(clock);
	while (error == SYNOD_OK && !fetch->is_whole) {
		struct answer answer;
		bool is_answered;

		error = ask(fetch, &answer, &is_answered);
		if (error != SYNOD_OK)
			note_words(fetch, error, &answer);
		else
			error = take_piece(fetch, answer.result);
		answer_fini(&answer);
		if (error == SYNOD_OK) {
			fetch->heard_ms = clock_now_ms(clock);
		} else if (fetch->id != 0 && !is_answered &&
		           clock_now_ms(clock) < fetch->heard_ms + MEMBER_WAIT_MS) {
			pause_ms(AGAIN_MS);
			error = SYNOD_OK;
		}
	}
	return error;
}

/* ---- members ---- */

/* Followers first: the leader has enough to do.  But a backup makes the clients of a member with a
 * slow disk wait for its journal. */
static void
put_followers_first(struct answer *answers, unsigned count)
{
	unsigned followers = 0;

	for (unsigned i = 0; i < count; i++) {
		struct member_status status;
		struct answer moved = answers[i];

		if (moved.error != SYNOD_OK ||
		    member_status_decode(moved.result, &status) != SYNOD_OK ||
		    status.role != ROLE_FOLLOWER || status.problem.size > 0)
			continue;
		answers[i] = answers[followers];
		answers[followers++] = moved;
	}
}

/* Several endpoints may lead to the member ID. */
static bool
is_repeated(const struct answer *answers, unsigned index, uint64_t id)
{
	struct member_status status;

	for (unsigned i = 0; i < index; i++)
		if (answers[i].error == SYNOD_OK &&
		    member_status_decode(answers[i].result, &status) == SYNOD_OK &&
		    status.member_id == id)
			return true;
	return false;
}

/*
 * Voters that have lost their files elect no leader, so none can confirm a revision.  But if they
 * also prevent all writes, and every voter responds, the highest revision among them is current.
 * Returns 0 in any other case.
 */
static uint64_t
final_revision(const struct answer *answers, unsigned count)
{
	uint64_t revision = 0, voters = 0, responding = 0, intact = 0;

	for (unsigned i = 0; i < count; i++) {
		struct member_status status;

		if (answers[i].error != SYNOD_OK ||
		    member_status_decode(answers[i].result, &status) != SYNOD_OK ||
		    status.role == ROLE_LEARNER || is_repeated(answers, i, status.member_id))
			continue;
		responding++;
		intact += status.problem.size < strlen(MISSING_FILES) ||
		          memcmp(status.problem.bytes, MISSING_FILES, strlen(MISSING_FILES)) != 0;
		voters = MAX(voters, status.voters);
		revision = MAX(revision, status.revision);
	}
	return responding == voters && intact <= voters / 2 ? revision : 0;
}

/* Whether another member may have a copy for us where one has failed. */
static bool
is_worth_another(int error)
{
	return requests_is_transient(error) || error == SYNOD_NOT_FOUND || error == SYNOD_NO_SPACE;
}

static int
try_member(struct fetch *fetch, const struct answer *status)
{
	int error = status->error;

	if (error != SYNOD_OK) {
		note_words(fetch, error, status);
		return error;
	}
	error = fetch_all(fetch);
	end_copy(fetch);
	disconnect(fetch);
	return error;
}

/* Ask one after the other.  *HAS_COME: pieces came, so that time begins anew. */
static int
try_each(struct synod *synod, const struct synod_copy_options *options, struct synod_copy *copy,
         const struct answer *answers, unsigned count, bool *has_come)
{
	bool has_responder = false;
	int result = SYNOD_NO_QUORUM;

	for (unsigned i = 0; i < count; i++) {
		struct fetch fetch = {.synod = synod,
		                      .options = options,
		                      .copy = copy,
		                      .address = answers[i].address,
		                      .target = answers[i].target};
		bool responds = answers[i].error == SYNOD_OK;
		int error = try_member(&fetch, &answers[i]);

		*has_come |= fetch.id != 0;
		has_responder |= responds;
		/* The error of a member that is down matters only if all are. */
		if (responds || !has_responder) {
			result = error;
			memcpy(copy->message, fetch.words, sizeof copy->message);
		}
		if (responds && (error == SYNOD_OK || !is_worth_another(error)))
			break;
	}
	return result;
}

static int
try_members(struct synod *synod, const struct synod_copy_options *options, struct synod_copy *copy,
            bool *has_come)
{
	struct buffer body = BUFFER_EMPTY;
	struct answer *answers = NULL;
	unsigned count = 0;
	int error;

	pack_array(&body, 0);
	error = body.failed ? SYNOD_NO_MEMORY
	                    : query_all(synod, OP_STATUS, buffer_slice(&body), 0, NULL, &answers,
	                                &count);
	buffer_fini(&body);
	if (error == SYNOD_OK) {
		struct synod_copy_options wanted = *options;

		if (wanted.at_least == 0)
			wanted.at_least = final_revision(answers, count);
		put_followers_first(answers, count);
		error = try_each(synod, &wanted, copy, answers, count, has_come);
	}
	answers_free(answers, count);
	return error;
}

/* Again and again, until everything has come or nothing comes for too long. */
static int
copy_everything(struct synod *synod, const struct synod_copy_options *options,
                struct synod_copy *copy)
{
	unsigned timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : TIMEOUT_DEFAULT_MS;
	uint64_t start_ms = clock_now_ms(synod->clock);
	unsigned begun = 0;

	for (;;) {
		bool has_come = false;
		int error = try_members(synod, options, copy, &has_come);

		if (error == SYNOD_OK || !is_worth_another(error) ||
		    atomic_load(&synod->is_closing))
			return error;
		if (has_come && ++begun < COPIES_MAX)
			start_ms = clock_now_ms(synod->clock);
		if (clock_now_ms(synod->clock) >= start_ms + timeout_ms)
			return error == SYNOD_IO || error == SYNOD_CLOSED ? SYNOD_TIMEOUT : error;
		pause_ms(AGAIN_MS);
	}
}

int
synod_copy(struct synod *synod, const struct synod_copy_options *options, struct synod_copy *copy)
{
	int error = query_begin(synod, copy);

	if (error != SYNOD_OK)
		return error;
	*copy = (struct synod_copy){0};
	error = options != NULL && options->write != NULL ? copy_everything(synod, options, copy)
	                                                  : SYNOD_BAD_ARGUMENT;
	if (error == SYNOD_OK)
		copy->message[0] = '\0';
	query_end(synod);
	return error;
}
