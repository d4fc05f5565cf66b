/* Fetches and installs snapshots from other members, and serves snapshots to them. */
#ifndef SERVER_MEMBER_SNAPSHOTS_H
#define SERVER_MEMBER_SNAPSHOTS_H

#include "server/executor/executor.h"
#include "server/worker/fetcher.h"

struct member;

struct snapshots *snapshots_new(struct member *member);
void snapshots_stop(struct member *member);
void snapshots_free(struct member *member);

/* Manual mode: run the fetcher. */
bool snapshots_run(struct member *member);

/* Manual mode: return true if the fetcher has work. */
bool snapshots_is_busy(const struct member *member);

void snapshots_tick(struct member *member);
void snapshots_on_fetched(struct member *member, struct fetched_item *item);
void snapshots_on_announced(struct member *member, struct announced_item *item);
void snapshots_on_installed(struct member *member, struct installed_item *item);

/* Call after member->applied has changed from BEFORE because the database was reopened. */
void snapshots_on_rewound(struct member *member, uint64_t before);

void snapshots_on_copier(void *owner, uint64_t peer, struct connection *connection);

/*
 * Return true if slots are missing between the database and the journal.  Nothing can be applied
 * then until a snapshot arrives.
 */
bool snapshots_lacks_slots(const struct member *member);

/*
 * Record that SLOT of the journal is unreadable.  Returns false if no other member can send a
 * snapshot.
 */
bool snapshots_note_damage(struct member *member, uint64_t slot);

/* Return true if the journal must not be trimmed, because a snapshot will need it. */
bool snapshots_need_journal(const struct member *member);

/* Describe the snapshot transfer for the status.  Returns false if there is none. */
bool snapshots_describe(const struct member *member, char *text, size_t size);

void snapshots_close(struct member *member);
bool snapshots_is_closed(const struct member *member);

#endif
