/*
 * Decides which suspects are kept at feature level 3, and later in services with an explicit brake.
 *
 * A mass expiry begins when a suspect is due and shared/protocol/silence.h says so.
 * The suspects of an earlier mass expiry count neither as suspects nor as instances.
 *
 * It covers the instances that were silent when it began, that is, whose owner expired at most one
 * grace period later.  That includes owners with a longer timeout, and those whose timeout a new
 * leader had restarted by then.  All are due BRAKE_MS after the beginning, so their rows record it.
 *
 * A mass expiry ends the previous one of its service, so that a crash loop leaves one generation
 * of instances.  The exception is an outage that spreads in a service with an explicit brake, whose
 * kept instances are in use: they stay if no instance that was created after their expiry failed.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_MASS_EXPIRY_H
#define SERVER_NAMESPACE_DISCOVERY_MASS_EXPIRY_H

#include "server/namespace/namespace.h"
#include "shared/protocol/silence.h"

struct node;

/* The state of one service during one COLLECT.  It begins as all zero. */
struct mass_expiry {
	uint64_t until_ms; /* when the suspects of the newest one are due; 0: there is none */
	bool is_counted;   /* the next two are known */
	enum silence_verdict verdict; /* on the other suspects */
	bool ends_previous;           /* if it begins */
	bool is_postponed;            /* a later COLLECT has to finish ending the previous one */
};

/* Decide on SUSPECT, which is due.  Unless *STAYS, the caller deletes it.  No node is evicted. */
int mass_expiry_judge(struct namespace *namespace, struct mass_expiry *event, struct node *service,
                      struct node *suspect, bool *stays);

/* Return whether STAT is that of a suspect whose grace period is over, and whether it is kept. */
bool suspect_is_judged(const struct node_stat *stat);
bool suspect_is_kept(const struct namespace *namespace, const struct node_stat *stat);

/* Have SUSPECT deleted at UNTIL_MS, without another decision. */
void suspect_keep_until(struct namespace *namespace, struct node *suspect, uint64_t until_ms);

#endif
