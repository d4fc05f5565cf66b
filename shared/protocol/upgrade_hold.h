/*
 * The hold on the feature level: while a persistent node exists at UPGRADE_HOLD_PATH, no leader
 * raises the level above LEVEL_FLOOR.  It is an ordinary node below ACCESS_PATH, where a write
 * needs the admin permission on "/" and is audited.
 *
 * An ensemble that was held at level 0 has the node at UPGRADE_HOLD_LEVEL_0_PATH, which holds too.
 */
#ifndef SHARED_PROTOCOL_UPGRADE_HOLD_H
#define SHARED_PROTOCOL_UPGRADE_HOLD_H

#include "shared/protocol/access.h"

#define UPGRADE_HOLD_NAME         "upgrade-hold" /* both paths end with it */
#define UPGRADE_HOLD_PATH         ACCESS_PATH "/" UPGRADE_HOLD_NAME
#define UPGRADE_HOLD_LEVEL_0_PATH "/synod-" UPGRADE_HOLD_NAME

/* What an operator can do about a level below LEVEL_FLOOR. */
#define UPGRADE_FLOOR_ADVICE                                                                       \
	"start this version on all members or, if 0.10.0 leads, run `synod upgrade release` with " \
	"the command of 0.10.0"

#endif
