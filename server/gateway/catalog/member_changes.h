/*
 * Gives a revision to each change in this member's view of the members.
 *
 * That view is not replicated, but the index of a response must rise when the response changes.  So
 * the member writes MEMBER_CHANGES_PATH, and every catalog index applies the revision of that write
 * to whatever shows a member.  The node lists the members that its last writer could not reach.  A
 * member that starts compares that with its own view, because it may have missed a change.
 */
#ifndef SERVER_GATEWAY_CATALOG_MEMBER_CHANGES_H
#define SERVER_GATEWAY_CATALOG_MEMBER_CHANGES_H

#include "server/gateway/catalog/members.h"
#include "server/gateway/member_client.h"

#define MEMBER_CHANGES_PATH CHECKERS_PATH "/unreachable"
#define MEMBER_CHANGES_SIZE 1024 /* a full disk admits no larger node there */

/* Zero it.  It must outlive the handle's calls. */
struct member_changes {
	const struct catalog_members *seen; /* at the previous turn, or NULL */
	bool is_due, is_writing;
	uint64_t retry_ms;
};

/* Write the node through CLIENT if MEMBERS have changed.  STORED is its present data. */
void member_changes_turn(struct member_changes *changes, const struct catalog_members *members,
                         const char *stored, struct member_client *client);
void member_changes_fini(struct member_changes *changes);

#endif
