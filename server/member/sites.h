/* The members' site labels, and what else they report in FACTS for ensembles that span sites. */
#ifndef SERVER_MEMBER_SITES_H
#define SERVER_MEMBER_SITES_H

#include "shared/protocol/fields.h"

struct member;
struct peer_facts;

struct site_report {
	uint64_t quorum_us;   /* its distance to the nearest majority of the voters */
	bool can_lead;        /* it is healthy and not stopping */
	bool is_transferring; /* it is giving up leadership at an operator's request */
};

/* The site of member ID, which may be this one.  Empty if it has none, or has not reported it. */
const char *sites_of(const struct member *member, uint64_t id);

/* Update this member's report, send it if it has changed, and update the write path's distance. */
void sites_tick(struct member *member);

/* Append the last SITES_FACT_COUNT fields of FACTS to OUT. */
#define SITES_FACT_COUNT 4
void sites_encode_facts(const struct member *member, struct buffer *out);

/* Read those fields, which may be absent.  Returns false if they or earlier ones are malformed. */
bool sites_decode_facts(struct fields *fields, struct peer_facts *facts);

#endif
