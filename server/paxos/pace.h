/*
 * Pace: how late things are here, and how much patience follows from it.
 *
 * On a machine that has too much to do, timers ring late, heartbeats come late, and a
 * time-out that was right an hour ago unseats one live leader after the other.  So every
 * delay that is seen is noted: of this member's own timers, of a leader's signs of life, of a
 * quorum's answers.  The worst one of the last PACE_KEPT_MS to twice that counts three times:
 *
 *     patience = heartbeat + 3 * delay
 *
 * but never less than the configured time-out nor more than PACE_MAX times that.  Where
 * delays are below a fifth of the time-out, which is every machine that is not overloaded, it is
 * the configured one, and a dead leader is replaced as soon as ever.
 *
 * Another member's lateness counts for at most three quarters of the configured time-out.  Its
 * cause may be packet loss, and then a new leader helps: if each late message lengthened the
 * time-out further, a leader that is hardly reachable would never be replaced.  Ignoring it is no
 * better, because a slow link or a pausing voter then causes one election after another.
 *
 * What takes longer than the present patience is no delay but an outage: a machine that
 * slept, a link that was cut.  Nothing is learnt from it.
 *
 * Only the time at which something is tried depends on this, never what may be done.
 */
#ifndef SERVER_PAXOS_PACE_H
#define SERVER_PAXOS_PACE_H

#include "server/paxos/paxos.h"

#define PACE_MAX     8
#define PACE_KEPT_MS 5000

/* A journal is late once a write takes this long. */
#define PACE_JOURNAL_LATE_MS 20

/* A write has stalled once it takes this many times as long as a comparable one. */
#define PACE_STALL_FACTOR 4
/* Or, on a disk that was fast, this long.  That is before the member sheds its clients. */
#define PACE_HUNG_MS 4000

struct pace {
	uint64_t begun_ms;  /* the present period */
	uint64_t delay_ms;  /* the worst in it */
	uint64_t before_ms; /* and in the one before */
};

/* Something took DELAY_MS longer than it would on an idle machine. */
void pace_note(struct paxos *paxos, uint64_t delay_ms);

/* Another member's message came DELAY_MS late. */
void pace_note_peer(struct paxos *paxos, uint64_t delay_ms);

/* An attempt has failed for want of time: the next one shall have about twice as much. */
void pace_fail(struct paxos *paxos);

/* What the election time-outs are at present. */
uint64_t pace_timeout_min_ms(const struct paxos *paxos);
uint64_t pace_timeout_max_ms(const struct paxos *paxos);

/* How long a leader's journal or namespace may stall before it steps down.  A late journal
 * delays no client while the other disks are faster, and otherwise an election does not help. */
uint64_t pace_journal_limit_ms(const struct paxos *paxos);
uint64_t pace_namespace_limit_ms(const struct paxos *paxos);

#endif
