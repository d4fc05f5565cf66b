/* Internal to the uplink: what its source files share. */
#ifndef CLIENT_SESSION_UPLINK_INTERNAL_H
#define CLIENT_SESSION_UPLINK_INTERNAL_H

#include "client/session/uplink.h"

#define UPLINK_AWAY_TEXT   "the member has lost contact with the other members"
#define UPLINK_CLOSED_TEXT "the member closed the connection"
#define UPLINK_SILENT_TEXT "the member stopped responding"

static inline bool
uplink_is_connected(const struct uplink *uplink)
{
	return uplink->state == UPLINK_LOGGING_IN || uplink->state == UPLINK_UP;
}

/* ---- uplink.c ---- */

/* Return true if retrying at the same member cannot fix ERROR. */
bool uplink_is_mismatch(int error);

void uplink_forget_problem(struct uplink *uplink, unsigned index);
/* Record and report a problem of endpoint INDEX. */
void uplink_note_problem(struct uplink *uplink, unsigned index, bool was_up, int error,
                         const char *why);
/* The same for a connection that has ended; this also starts the endpoint's backoff. */
void uplink_note_failure(struct uplink *uplink, unsigned index, bool was_up, int error,
                         const char *why, uint64_t now_us);

/* Make the connection of a successful attempt the current one, and log in. */
void uplink_use(struct uplink *uplink, const struct uplink_attempt *attempt, uint64_t now_us);

/* Read the credentials again, if they are in files. */
void uplink_reload(struct uplink *uplink, uint64_t now_us);

/* Record the failure, close the connection, and move on to the next endpoint. */
void uplink_fail(struct uplink *uplink, int error, const char *why, uint64_t now_us);

/* The same for a silent member, if another one can take over at once. */
void uplink_replace(struct uplink *uplink, uint64_t now_us);

/* ---- uplink_attempts.c ---- */

void uplink_attempts_on_time(struct uplink *uplink, uint64_t now_us);
uint64_t uplink_attempts_next_us(const struct uplink *uplink);
/* End the search for a member, and close the pending attempts. */
void uplink_end_attempts(struct uplink *uplink);

/* ---- uplink_frames.c ---- */

/* Return SYNOD_OK if the client may use the ensemble that ATTEMPT has reached.  *WHY may be set. */
int uplink_check_cluster(const struct uplink *uplink, const struct uplink_attempt *attempt,
                         uint64_t now_us, const char **why);
/* Make that ensemble the known one. */
void uplink_set_cluster(struct uplink *uplink, const struct uplink_attempt *attempt);

/* Return the error of a REFUSED frame, and describe it in WHY. */
int uplink_read_refusal(const struct frame *frame, char *why, size_t size);

/* Count a member without a leader at endpoint INDEX; or reset those counts. */
void uplink_note_away(struct uplink *uplink, unsigned index);
void uplink_note_leader(struct uplink *uplink);

void uplink_go_up(struct uplink *uplink, uint64_t now_us);
int uplink_on_frame(struct connection *connection, const struct frame *frame);
void uplink_on_login_frame(struct uplink *uplink, const struct frame *frame, uint64_t now_us);

/* Append a PING or PONG to the output. */
void uplink_write_number(struct uplink *uplink, uint8_t type, uint64_t number);

/* ---- uplink_timers.c ---- */

/* Limit WAIT_US, which began at SINCE_US, to 1/SHARE of the time until `expiry_us`, but not below
 * LEAST_US. */
uint64_t uplink_limit_us(const struct uplink *uplink, uint64_t wait_us, uint64_t least_us,
                         uint64_t since_us, unsigned share);
/* Return the time from which attempts are needed, or UINT64_MAX. */
uint64_t uplink_search_us(const struct uplink *uplink);

uint64_t uplink_heard_us(const struct uplink *uplink);
/* Update `silent_us`.  Call this before `heard_us` advances. */
void uplink_note_silence(struct uplink *uplink, uint64_t now_us);
/* Return when the current member is left if it stays silent after the PING. */
uint64_t uplink_silence_deadline_us(const struct uplink *uplink);
void uplink_fail_timeout(struct uplink *uplink, uint64_t now_us);

/* uplink_names.c */

/* Remember the address of the current connection, which works, and plan a refresh. */
void uplink_note_address(struct uplink *uplink, uint64_t now_us);
/* Resolve all endpoints in the background, so that a failover does not depend on DNS. */
void uplink_refresh_names(struct uplink *uplink, uint64_t now_us);
/* Return why DNS has not confirmed the address of ATTEMPT since the uplink went down, or NULL.
 * Whatever answers at such an address must not make the client adopt an ensemble or give up. */
const char *uplink_doubt_address(const struct uplink *uplink, const struct uplink_attempt *attempt);

#endif
