/* The rules of the vote on the time of a restore. */
#include "server/member/startup/restore_vote.h"

static uint64_t
latest_vote(const struct restore_report *reports, unsigned count)
{
	uint64_t latest_ms = 0;

	for (unsigned i = 0; i < count; i++)
		if (reports[i].vote_ms > latest_ms)
			latest_ms = reports[i].vote_ms;
	return latest_ms;
}

static unsigned
count_votes(const struct restore_report *reports, unsigned count, uint64_t vote_ms)
{
	unsigned votes = 0;

	for (unsigned i = 0; i < count; i++)
		votes += reports[i].vote_ms == vote_ms;
	return votes;
}

uint64_t
restore_vote_cast(const struct restore_report *reports, unsigned count, unsigned self)
{
	uint64_t time_ms = latest_vote(reports, count);
	unsigned linked = 0;

	if (reports[self].vote_ms != 0)
		return reports[self].vote_ms;
	if (time_ms != 0)
		return time_ms;
	for (unsigned i = 0; i < count; i++) {
		if (reports[i].clock_ms == 0)
			continue;
		if (i < self)
			return 0;
		linked++;
		if (reports[i].clock_ms > time_ms)
			time_ms = reports[i].clock_ms;
	}
	return linked > count / 2 ? time_ms : 0;
}

uint64_t
restore_vote_result(const struct restore_report *reports, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (reports[i].is_agreed)
			return reports[i].vote_ms;
	for (unsigned i = 0; i < count; i++)
		if (reports[i].vote_ms != 0 &&
		    count_votes(reports, count, reports[i].vote_ms) > count / 2)
			return reports[i].vote_ms;
	return count_votes(reports, count, 0) == 0 ? latest_vote(reports, count) : 0;
}
