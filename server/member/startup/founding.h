/*
 * The members that the configuration names, against those that a data directory was made for.
 *
 * The list counts once, when the directory is new.  A member that has promised nothing since has
 * nothing to forget, so that a corrected list may take the place of the first.  It keeps its disk
 * id, and what it knows of other members' disks: whoever met it before knows it again.
 */
#ifndef SERVER_MEMBER_FOUNDING_H
#define SERVER_MEMBER_FOUNDING_H

#include "server/member/member.h"
#include "server/storage/identity.h"

/* Two lists of the longest names and addresses, and the words around them. */
#define FOUNDING_TEXT_SIZE 6144

enum founding {
	FOUNDING_SAME,      /* the configuration names the members in force, or none */
	FOUNDING_CORRECTED, /* nothing was promised: a start takes the configuration's list */
	FOUNDING_SETTLED,   /* the list in force stays, and the configuration's has no effect */
	FOUNDING_FOREIGN,   /* the directory is another member's: a start is refused */
};

/* What a start with OPTIONS makes of a directory that holds IDENTITY.  TEXT, of FOUNDING_TEXT_SIZE
 * bytes, says it with both lists and the next step; it is empty for FOUNDING_SAME. */
enum founding founding_judge(const struct identity *identity, const struct member_options *options,
                             char *text);

/* Who is who in an ensemble of the members that OPTIONS name.  Ids are given in the order of the
 * names, so that every member of a first configuration numbers them alike.  The disk id and what is
 * known of other disks are taken from BEFORE.  SYNOD_OK or SYNOD_BAD_CONFIG with WHY. */
int founding_identity(const struct member_options *options, const struct identity *before,
                      struct identity *identity, char *why);

#endif
