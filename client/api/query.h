/*
 * Asking members one question each, on short connections of their own.
 *
 * For what is asked of a particular member rather than of the ensemble: its
 * status, the members it sees, handing over leadership.
 */
#ifndef CLIENT_API_QUERY_H
#define CLIENT_API_QUERY_H

#include "client/api/handle.h"
#include "shared/net/question.h"

struct answer {
	const char *address;           /* in: whom to ask; owned by the caller */
	struct question_target target; /* in and out: the member behind a shared address */
	int error; /* SYNOD_OK, why the member could not be asked, or the answer's own */
	char text[QUESTION_TEXT_MAX]; /* for an error, in words; may be empty */
	struct buffer frame;          /* the body of the RESPONSE, or empty */
	struct slice result;          /* in it; for SYNOD_OK one packed element */
};

/*
 * Ask COUNT members at the same time and wait for all, at most TIMEOUT_MS.  BODY is
 * the request's packed body.  SYNOD_OK; SYNOD_NO_MEMORY when nobody could be asked;
 * SYNOD_CANCELLED or SYNOD_CLOSED, if the thread's calls or the handle end meanwhile.
 * TIMEOUT_MS 0 means two seconds, and up to twelve more for the first lookup of a name.
 * Free each answer with answer_fini().
 */
int query(struct synod *synod, struct answer *answers, unsigned count, uint8_t op,
          struct slice body, unsigned timeout_ms);
void answer_fini(struct answer *answer);

/*
 * A series: requests of one operation to one member, pipelined on one connection.  The caller gets
 * their answers in order, on its own thread.
 */
#define SERIES_WINDOW 8 /* requests whose answers have not been taken */

struct series;

/* Prepare a series with the member that the inputs of TO name.  Returns NULL without memory. */
struct series *series_new(struct synod *synod, const struct answer *to, uint8_t op,
                          unsigned timeout_ms);

/* Queue a request, and take over its packed BODY.  series_next() sends it. */
void series_add(struct series *series, struct buffer body);

/*
 * Wait for the answer to the oldest request; the results are those of query().  An answer without a
 * frame means that the connection has failed, and the series can only be freed.
 */
int series_next(struct series *series, struct answer *answer);

/* Close the connection.  Accepts NULL. */
void series_free(struct series *series);

/* Does the RESULT of the member with the id RESPONDER make those of the others unnecessary? */
typedef bool query_is_final(struct slice result, uint64_t responder);

/* Ask every endpoint that is known; *ANSWERS has *COUNT of them.  Free with answers_free().  Once
 * IS_FINAL (may be NULL) accepts a result, the answers that are still due are SYNOD_CLOSED. */
int query_all(struct synod *synod, uint8_t op, struct slice body, unsigned timeout_ms,
              query_is_final *is_final, struct answer **answers, unsigned *count);
void answers_free(struct answer *answers, unsigned count);

/* One for each endpoint that is known, without an answer yet; NULL without memory. */
struct answer *answers_new(struct synod *synod, unsigned *count);

/*
 * The error of a call for which none of COUNT members had a good answer: what the last one said
 * that said anything; else why they could not be asked, which synod_problem() then tells in words.
 */
int query_error(struct synod *synod, const struct answer *answers, unsigned count);

/* May this thread ask now, and hand something over in RESULT?  SYNOD_OK: it is inside of the handle
 * until query_end(). */
int query_begin(struct synod *synod, const void *result);
void query_end(struct synod *synod);

#endif
