/*
 * The header fields If-Match and If-None-Match (RFC 9110, 13.1): "*", or a list of entity tags.
 *
 * The entity tag of a node is the revision of the last change of its data, in quotes.  Any other
 * well-formed tag is accepted, and matches nothing.  No I/O and no allocation.
 */
#ifndef SERVER_GATEWAY_REST_ETAGS_H
#define SERVER_GATEWAY_REST_ETAGS_H

#include "server/gateway/http/head.h"

#define ETAGS_MAX 32

struct etags {
	bool is_present;
	bool is_any; /* "*" */
	unsigned count;
	uint64_t revisions[ETAGS_MAX]; /* of the tags that can match */
};

/* Read all lines of If-Match, which ignores weak tags, or of If-None-Match, which does not.  Return
 * NULL, or what is wrong with the field; then ETAGS is present and matches nothing. */
const char *etags_read_if_match(const struct head *head, struct etags *etags);
const char *etags_read_if_none_match(const struct head *head, struct etags *etags);

/* Does ETAGS match an existing resource that was modified at REVISION (0: it has no tag)? */
bool etags_match(const struct etags *etags, uint64_t revision);

#endif
