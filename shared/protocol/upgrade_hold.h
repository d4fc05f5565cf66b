/*
 * The hold on the feature level: while a persistent node exists at upgrade_hold_path(), no leader
 * of version 0.3.0 or later raises the level.
 *
 * A hold is placed before an upgrade, so the old members must store it although they do not know
 * its meaning.  It is therefore an ordinary node, at a path that each level lets clients write.
 * From level 1 on that is below ACCESS_PATH, where a write needs the admin permission on "/" and is
 * audited.  Level 0 has no access control, and refuses all writes below /synod.
 */
#ifndef SHARED_PROTOCOL_UPGRADE_HOLD_H
#define SHARED_PROTOCOL_UPGRADE_HOLD_H

#include "shared/protocol/access.h"
#include "shared/protocol/level.h"

#define UPGRADE_HOLD_NAME         "upgrade-hold" /* both paths end with it */
#define UPGRADE_HOLD_PATH         ACCESS_PATH "/" UPGRADE_HOLD_NAME
#define UPGRADE_HOLD_LEVEL_0_PATH "/synod-" UPGRADE_HOLD_NAME

static inline const char *
upgrade_hold_path(uint64_t level)
{
	return level_has(level, RULE_RESERVED_WRITES) ? UPGRADE_HOLD_PATH
	                                              : UPGRADE_HOLD_LEVEL_0_PATH;
}

#endif
