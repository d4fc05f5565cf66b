/*
 * Combines the rules at one path that apply to one user.
 *
 * They add up, except that `none` cancels the rules of wider subjects.  Nothing cancels `admin`,
 * which includes every permission at its path and below it.
 */
#ifndef SHARED_PROTOCOL_ACCESS_SUM_H
#define SHARED_PROTOCOL_ACCESS_SUM_H

#include <stdint.h>

/* From the widest subject to the narrowest.  `anonymous` ranks as a user, and has no roles. */
enum access_rank {
	ACCESS_RANK_EVERYONE,
	ACCESS_RANK_ROLE,
	ACCESS_RANK_USER,
	ACCESS_RANKS
};

/* A zeroed sum has no rule. */
struct access_sum {
	bool has_rule;
	uint8_t none_rank; /* of the narrowest subject with `none` */
	uint8_t rights[ACCESS_RANKS];
};

void access_sum_add(struct access_sum *sum, enum access_rank rank, unsigned rights);

/* Return the user's permissions at the path of SUM, if it has ABOVE at the parent.  LEVEL is the
 * feature level. */
[[nodiscard]] unsigned access_sum_rights(const struct access_sum *sum, unsigned above,
                                         uint64_t level);

#endif
