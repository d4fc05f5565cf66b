/* Compares the members that responded with the ensemble's member list, to name the others. */
#ifndef CLIENT_CLI_ROLL_CALL_H
#define CLIENT_CLI_ROLL_CALL_H

#include "client/cli/cli.h"
#include "client/json/verdict.h"

/* It points into the status from which it was taken. */
struct roll_call {
	/* The rows of that status, with names for the addresses that did not respond, and one more
	 * row for each member that is down and whose address was not tried. */
	struct synod_status status;
	const struct synod_member **absent; /* members that were tried in vain, or are down */
	size_t absent_count;
	bool have_all_responded;       /* so an address that did not respond belongs to no member */
	struct synod_members *members; /* owned; NULL unless roll_call_take() fetched the list */
};

/* Fetch the member list and compare STATUS with it.  Without a list, nothing is named. */
void roll_call_take(struct cli *cli, const struct synod_status *status,
                    const struct verdict *verdict, struct roll_call *roll_call);

/* The same with a given list, or NULL, which must outlive the result. */
void roll_call_compare(const struct synod_status *status, const struct synod_members *members,
                       struct roll_call *roll_call);

/* Return true if ROW did not respond, but its member did at another address in STATUS. */
bool roll_call_responds_elsewhere(const struct synod_status *status,
                                  const struct synod_member_status *row);

void roll_call_fini(struct roll_call *roll_call);

#endif
