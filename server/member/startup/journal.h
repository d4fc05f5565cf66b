/* Opens, creates and resets the journal at startup. */
#ifndef SERVER_MEMBER_STARTUP_JOURNAL_H
#define SERVER_MEMBER_STARTUP_JOURNAL_H

#include "server/member/startup/startup.h"

/* Open the journal.  The database must be open. */
int startup_open_journal(struct member *member, struct opened *opened, char *why);

/* Return SYNOD_CORRUPT if the member has voted but has no journal.  This only lists files. */
int startup_check_segments(const struct member_options *options, const struct identity *identity,
                           char *why);

/* Make the journal begin after slot BASE, creating it if it is missing. */
int startup_make_journal(struct member *member, uint64_t base, char *why);

/* Close the journal, which must be empty, and remove its segments. */
int startup_remove_journal(struct member *member, struct opened *opened, char *why);

/* Only while the journal is not open. */
bool startup_is_journal_trimmed(struct member *member);

#endif
