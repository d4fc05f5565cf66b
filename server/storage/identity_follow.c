/* The members of a promise file, as a configuration changes. */
#include <string.h>

#include "server/storage/identity.h"
#include "shared/base/check.h"

static const struct member_identity *
find(const struct identity *identity, uint64_t id)
{
	for (unsigned i = 0; i < identity->member_count; i++)
		if (identity->members[i].id == id)
			return &identity->members[i];
	return NULL;
}

/* What the member learnt about a disk itself counts even if the configuration does not say it. */
static struct member_identity
member_of(const struct configured *configured, const struct member_identity *known)
{
	struct member_identity member = {
		.id = configured->id,
		.part = configured->standing == STANDING_VOTER ? PART_VOTER : PART_LEARNER,
		.is_former = configured->is_former,
	};

	memcpy(member.name, configured->name, sizeof member.name);
	memcpy(member.address, configured->address, sizeof member.address);
	member.has_disk_id = configured->has_disk_id || (known && known->has_disk_id);
	if (member.has_disk_id)
		memcpy(member.disk_id,
		       configured->has_disk_id ? configured->disk_id : known->disk_id,
		       DISK_ID_SIZE);
	return member;
}

/* In the order of ids; false if there is no room. */
static bool
insert(struct identity *identity, const struct member_identity *member)
{
	unsigned at = identity->member_count;

	if (identity->member_count == MEMBERS_MAX)
		return false;
	while (at > 0 && identity->members[at - 1].id > member->id)
		at--;
	memmove(&identity->members[at + 1], &identity->members[at],
	        (identity->member_count - at) * sizeof *member);
	identity->members[at] = *member;
	identity->member_count++;
	return true;
}

bool
identity_admit(struct identity *identity, const struct member_identity *outsider)
{
	unsigned first = 0;

	if (insert(identity, outsider))
		return true;
	while (first < identity->member_count && (identity->members[first].part != PART_OUTSIDER ||
	                                          identity->members[first].id == identity->self))
		first++;
	if (first == identity->member_count)
		return false;
	identity->member_count--;
	memmove(&identity->members[first], &identity->members[first + 1],
	        (identity->member_count - first) * sizeof *outsider);
	return insert(identity, outsider);
}

void
identity_follow(struct identity *identity, const struct configuration *configuration)
{
	const struct identity before = *identity;
	bool is_new_epoch = configuration->epoch > identity->epoch;

	CHECK(configuration->epoch >= identity->epoch);

	identity->epoch = configuration->epoch;
	identity->begin = configuration->begin;
	identity->version = configuration->version;
	identity->member_count = 0;
	memset(identity->members, 0, sizeof identity->members);
	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *configured = &configuration->members[i];
		struct member_identity member =
			member_of(configured, find(&before, configured->id));

		if (configured->standing >= STANDING_LEARNER)
			insert(identity, &member);
	}
	for (unsigned i = 0; i < before.member_count; i++) {
		struct member_identity member = before.members[i];

		if (find(identity, member.id) || member.id == identity->self ||
		    (is_new_epoch && member.part == PART_OUTSIDER))
			continue;
		member.part = PART_OUTSIDER;
		insert(identity, &member);
	}
	if (!find(identity, identity->self) && find(&before, identity->self)) {
		struct member_identity self = *find(&before, identity->self);

		self.part = PART_OUTSIDER;
		CHECK(identity_admit(identity, &self));
	}
}
