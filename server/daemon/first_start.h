/*
 * Keeps a service from creating an empty ensemble where data is expected.
 *
 * A supervisor starts a member unattended, for example after a reboot in the middle of a restore.
 * It names a marker file outside the data directory in SYNODD_START_MARKER.  With that variable, a
 * member refuses to create an ensemble in a new data directory if
 *   - the marker exists, so the service has had a member before; or
 *   - DATA/first-start-pending exists, which a --restore or --join leaves if it does not finish; or
 *   - the configuration file names another directory, where a restore by hand would have gone.
 * With `rejoin`, the first two do not stop the member: it may rejoin, but still founds nothing.
 */
#ifndef SERVER_DAEMON_FIRST_START_H
#define SERVER_DAEMON_FIRST_START_H

#include "server/config/config.h"
#include "server/member/member.h"

/* Return NULL if the member may start.  Otherwise return the next step, with the reason in WHY
 * (MEMBER_WHY_SIZE bytes). */
const char *first_start_check(const struct config *config, const struct member_options *options,
                              char *why);

/* Return true if one of the two markers exists. */
bool first_start_has_history(const struct member_options *options);

/* Call this before member_new(). */
void first_start_begin(const struct member_options *options);

/* Call this after member_new() has succeeded.  Return false with WHY if the marker cannot be
 * written. */
bool first_start_finish(const struct member_options *options, char *why);

#endif
