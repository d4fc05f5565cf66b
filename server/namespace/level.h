/*
 * Feature levels: what a command does when not every member has the same version.
 *
 * All members apply the same log, so that a version which does something else with
 * a command than the one before must not do so while a member of that one takes
 * part.  Every command's effect is a function of (state, command, level), and the
 * level is a part of the state: 0 in everything that the first release wrote.
 * shared/protocol/levels.def lists the levels and their rules.
 *
 * The leader proposes a higher level (RECORD_LEVEL in command.h) once every voter
 * is linked with it and has said in its HELLO that it knows that level.  Whoever
 * has the proposal in its journal lets in nobody who does not know the level, and
 * older versions do not open its data directory (storage/identity.h): a member that
 * went back to an older version never meets a command that means something else
 * to it.
 *
 * An operator can hold the level (shared/protocol/upgrade_hold.h), so an ensemble may
 * run this version at the level of the previous release for a long time and then go
 * back.  Nothing that a member stores at that level may be unreadable for that release.
 *
 * Below LEVEL_FLOOR a member serves nothing, and a leader proposes the floor at once,
 * despite a hold or an absent voter.  Old journals are still applied at their own
 * levels, so their rules stay: tests/data/journals has the results that they must give.
 *
 * Whatever depends on the level asks for a rule of namespace->level when the command is applied.
 * One level is enough for all that is new in a release.
 *
 * The command is RECORD_LEVEL for every level, but that row stays at 2, and a higher level is
 * stored in the row RECORD_LATER_LEVEL.  Both rows are in the state hash.
 *
 * Databases of 0.4.0 to 0.9.0 also have the trigger `level_guard`.  While it exists, a member
 * cannot delete rows from the table `member`.
 */
#ifndef SERVER_NAMESPACE_LEVEL_H
#define SERVER_NAMESPACE_LEVEL_H

#include "server/namespace/command.h"
#include "shared/protocol/level.h"

#define LEVEL_RELEASE_SIZE 16
#define RECORD_LATER_LEVEL (RECORD_LEVEL + 24) /* has the fields of RECORD_LEVEL */

/* The release that brings LEVEL, which is known here: "0.2.0". */
const char *level_release(unsigned level);

/* The command that raises the ensemble to LEVEL; to be given its clocks.  Slices point into static
 * storage. */
struct command level_command(unsigned level);

/* What VALUE, an encoded command, raises the ensemble to; 0 for every other one.  RELEASE
 * (LEVEL_RELEASE_SIZE bytes, may be NULL) receives the release that it names.  Cheap: called for
 * every value that is written. */
unsigned level_of_value(struct slice value, char *release);

struct namespace;

/* Apply a RECORD_LEVEL.  A delayed proposal must not lower the level, so it is ignored. */
int level_apply(struct namespace *namespace, const struct command *record);

/* Return the lowest level to which this state can be raised without revealing data; 0 for any. */
unsigned level_first_safe(const struct namespace *namespace);

/* Adopt a RECORD_LEVEL or RECORD_LATER_LEVEL that was just written or loaded. */
int level_take(struct namespace *namespace, const struct command *record);

#endif
