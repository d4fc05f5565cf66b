/*
 * Moves leadership to the site that the ensemble's setting `leader_site` names.
 *
 * Elections ignore the setting.  A leader outside the site transfers leadership to a voter there
 * once that voter has been fit for a while without interruption: it reports that it can lead, and
 * it keeps up with the log.  Each time a voter of the site loses leadership or fails to take it,
 * its wait doubles.  All members count these failures, because any of them may be the next leader.
 *
 * A leader that an operator's transfer has chosen stays, until it loses leadership or the setting
 * changes.
 */
#ifndef SERVER_MEMBER_LEADER_SITE_H
#define SERVER_MEMBER_LEADER_SITE_H

#include <stdbool.h>
#include <stdint.h>

struct member;

/* The wait, in multiples of election_timeout_max_ms, and how often it doubles at most. */
#define LEADER_SITE_WAIT_TIMEOUTS 10
#define LEADER_SITE_DOUBLINGS_MAX 6

struct leader_site *leader_site_new(void);
void leader_site_free(struct leader_site *state);

/* Take the value of the setting; empty: there is no preferred site. */
void leader_site_set(struct member *member, const char *site);
void leader_site_tick(struct member *member);

/* For this member's site_report. */
bool leader_site_can_lead(const struct member *member);
bool leader_site_is_transferring(const struct member *member);

/* On the leader: another voter of the preferred site that is fit now, or 0. */
uint64_t leader_site_successor(const struct member *member);

/* On the leader: start an operator's transfer to TARGET; 0: to any other voter. */
void leader_site_transfer(struct member *member, uint64_t target);

#endif
