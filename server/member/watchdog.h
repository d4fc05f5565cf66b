/*
 * The watchdog notices that this member cannot make progress although its strand and its network
 * work, reports that, and sends clients to other members until the member has recovered.
 *
 * A member is blocked when, for WATCHDOG_LIMIT_MS,
 *   - the journal writer has finished nothing, not even its periodic tick; or
 *   - the executor has finished nothing, or the database has stayed closed; or
 *   - a slot that the leader reported as chosen has not been applied, whatever the cause;
 * or while it is a new founder that a listed member refuses (bootstrap.h), a crash loop has paused
 * its executor (executor/crash_loop.h), or files of its data directory are missing (data_files.h).
 *
 * The third condition needs unbroken contact with a leader.  Without that, the member is only not
 * ready, as when it has no leader: its clients may find no better member.
 *
 * Only time in which the strand runs counts: a gap between two checks counts as at most
 * WATCHDOG_STEP_MAX_MS.  A suspended process or an overloaded CPU is therefore not a hung disk.
 *
 * A blocked member closes all client connections once.  On new connections it serves what helps to
 * find another member or the cause, and local reads if the database responds; every other request
 * gets RETRY.  The only voter of an ensemble reports that it is blocked but keeps its clients and
 * their sessions, because no other member could serve them.  After a crash loop, even the only
 * voter sheds its clients, and local reads are refused.
 */
#ifndef SERVER_MEMBER_WATCHDOG_H
#define SERVER_MEMBER_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>

#include "server/base/readiness.h"

#define WATCHDOG_LIMIT_MS    5000
#define WATCHDOG_STEP_MAX_MS 250

struct member;
struct pending;
struct request;

struct watchdog {
	uint64_t checked_ms;
	uint64_t journal_silent_ms;
	uint64_t database_silent_ms;
	uint64_t contact_ms; /* in contact with a leader, without interruption */
	/* Signs of life, as they were at the last check. */
	uint64_t journal_signs;
	uint64_t database_signs;
	atomic_ulong database_ticks; /* counted by the executor while the database is open */
	enum readiness_state state;
	uint64_t blocked_since_ms;
	bool is_shedding;
};

/* Check for progress, and act on a change of state. */
void watchdog_tick(struct member *member);

/* Return for how long the member has been blocked, including the time to detect it; 0: it is not.
 */
uint64_t watchdog_blocked_ms(const struct member *member);

/* Answer and free PENDING if a blocked member cannot handle REQUEST in the usual way.  Returns
 * false if it is left to the caller. */
bool watchdog_intercept(struct member *member, struct pending *pending,
                        const struct request *request);

#endif
