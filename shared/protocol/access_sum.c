/* Combines the rules at one path. */
#include "shared/protocol/access_sum.h"

#include "shared/protocol/access.h"
#include "shared/protocol/level.h"

void
access_sum_add(struct access_sum *sum, enum access_rank rank, unsigned rights)
{
	sum->has_rule = true;
	sum->rights[rank] |= (uint8_t)rights;
	if (rights == 0 && rank > sum->none_rank)
		sum->none_rank = (uint8_t)rank;
}

unsigned
access_sum_rights(const struct access_sum *sum, unsigned above, uint64_t level)
{
	unsigned widest = level_has(level, RULE_NONE_CANCELS_WIDER) ? sum->none_rank : 0;
	unsigned rights = 0;

	if (!sum->has_rule || (above & ACCESS_ADMIN) != 0)
		return above;
	for (unsigned rank = 0; rank < ACCESS_RANKS; rank++) {
		if ((sum->rights[rank] & ACCESS_ADMIN) != 0)
			return ACCESS_ALL;
		if (rank >= widest)
			rights |= sum->rights[rank];
	}
	return rights;
}
