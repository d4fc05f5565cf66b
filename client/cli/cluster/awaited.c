/* Finds the member, or else the condition, that keeps an ensemble from being settled. */
#include "client/cli/cluster/awaited.h"

#include <stdio.h>
#include <string.h>

#include "shared/protocol/access_pending.h"
#include "shared/protocol/level.h"

static bool
name_member(char *text, const char *name, const char *why)
{
	snprintf(text, AWAITED_SIZE, "member %s: %s", name, why);
	return true;
}

static bool
is_voter(const struct synod_member *member)
{
	return member->standing == SYNOD_VOTER;
}

/* A rejoin removes the former voter first, so the status alone shows a smaller, whole ensemble. */
static bool
find_future_voter(const struct synod_members *members, char *text)
{
	for (size_t i = 0; members != NULL && i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		if (member->aim == SYNOD_VOTER && !is_voter(member))
			return name_member(
				text, member->name,
				member->standing == SYNOD_INVITED
					? "it has not joined yet; start it, or run `synod "
					  "member remove`"
					: "it does not vote until it has caught up");
	}
	return false;
}

static bool
find_absent_voter(const struct roll_call *roll_call, char *text)
{
	for (size_t i = 0; i < roll_call->absent_count; i++)
		if (is_voter(roll_call->absent[i]))
			return name_member(text, roll_call->absent[i]->name, "it does not respond");
	return false;
}

static bool
find_broken_link(const struct synod_status *status, const struct verdict *verdict, char *text)
{
	struct verdict_link link = {0};

	if (!verdict_next_broken_link(status, verdict, &link))
		return false;
	snprintf(text, AWAITED_SIZE, "the link between members %s and %s, which is down",
	         link.one->name, link.other->name);
	return true;
}

static bool
find_unready_voter(const struct synod_status *status, const struct verdict *verdict, char *text)
{
	char why[VERDICT_WHY_SIZE];

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *row = &status->members[i];

		if (row->error != SYNOD_OK || strcmp(row->role, "learner") == 0)
			continue;
		if (verdict_is_idle(verdict, row, why))
			return name_member(text, row->name, why);
		if (row->problem != NULL && strstr(row->problem, ACCESS_PENDING) != NULL)
			return name_member(text, row->name, ACCESS_PENDING);
		if (row->level < LEVEL_FLOOR && verdict->leader != NULL)
			return name_member(text, row->name, "it has not reached feature level 8");
		if (!verdict_is_settled(verdict) && verdict->leader != NULL &&
		    verdict->awaited != UINT64_MAX && row->applied < verdict->awaited)
			return name_member(text, row->name, "it has not applied the latest writes");
	}
	return false;
}

/* The list is fetched after the status, and the membership may have changed in between. */
static bool
has_same_voters(const struct synod_members *members, const struct verdict *verdict)
{
	uint64_t voters = 0;

	for (size_t i = 0; members != NULL && i < members->member_count; i++)
		voters += is_voter(&members->members[i]);
	return members != NULL && voters == verdict->voters;
}

static const char *
missing_condition(const struct roll_call *roll_call, const struct verdict *verdict)
{
	if (!verdict->has_quorum || verdict->leader == NULL)
		return "a leader with a quorum";
	if (verdict->hashes == HASHES_DIFFER)
		return "the state hashes to agree";
	if (!verdict_is_settled(verdict))
		return "all voters to respond, reach each other and catch up";
	return has_same_voters(roll_call->members, verdict) ? NULL : "the current list of members";
}

bool
awaited_describe(const struct roll_call *roll_call, const struct verdict *verdict,
                 char text[AWAITED_SIZE])
{
	const char *condition = missing_condition(roll_call, verdict);

	if (find_future_voter(roll_call->members, text) ||
	    (condition != NULL && find_absent_voter(roll_call, text)) ||
	    (condition != NULL && find_broken_link(&roll_call->status, verdict, text)) ||
	    find_unready_voter(&roll_call->status, verdict, text))
		return true;
	if (condition != NULL && verdict->slow_voter != NULL && verdict->leader != NULL &&
	    verdict->hashes != HASHES_DIFFER)
		return name_member(text, verdict->slow_voter->name, verdict->slow_voter->problem);
	snprintf(text, AWAITED_SIZE, "%s", condition != NULL ? condition : "");
	return condition != NULL;
}
