/* Site labels, distances between members, and their part of the FACTS frame. */
#include "server/member/sites.h"

#include <string.h>

#include "server/member/leader_site.h"
#include "server/member/peers.h"
#include "server/member/request/turns.h"
#include "server/member/state.h"
#include "server/paxos/quorum.h"

#define UNREACHABLE UINT64_MAX

/* No link stays up with a longer round trip. */
#define DISTANCE_MAX_US UINT64_C(600000000)

const char *
sites_of(const struct member *member, uint64_t id)
{
	if (id == member->identity.self)
		return member->site;
	if (member_find(member, id) == NULL)
		return "";
	return member->membership.peer_facts[member_index(member, id)].site;
}

/* The distance within which a majority of the voters is, or UNREACHABLE. */
static uint64_t
quorum_distance_us(const struct member *member)
{
	uint64_t nearness[PAXOS_VOTERS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < member->identity.member_count && count < PAXOS_VOTERS_MAX; i++) {
		const struct member_identity *other = &member->identity.members[i];

		if (other->part != PART_VOTER)
			continue;
		nearness[count++] =
			peers_is_working(member, i)
				? UNREACHABLE - links_distance_us(member->links, other->id)
				: 0;
	}
	return count > 0 ? UNREACHABLE - quorum_reached(nearness, count) : UNREACHABLE;
}

/* The way to the leader and back, and from there to a majority and back. */
static uint64_t
write_path_us(const struct member *member)
{
	uint64_t leader = member->view.leader;

	if (leader == member->identity.self)
		return member->membership.report.quorum_us;
	if (member_find(member, leader) == NULL)
		return 0;
	return links_distance_us(member->links, leader) +
	       member->membership.peer_facts[member_index(member, leader)].report.quorum_us;
}

static bool
is_close_to(uint64_t new_us, uint64_t old_us)
{
	return new_us >= old_us - (old_us / 8) && new_us <= old_us + (old_us / 8);
}

void
sites_tick(struct member *member)
{
	struct site_report *sent = &member->membership.report;
	uint64_t quorum_us = quorum_distance_us(member);
	const struct site_report report = {
		.quorum_us = quorum_us <= DISTANCE_MAX_US ? quorum_us : sent->quorum_us,
		.can_lead = quorum_us != UNREACHABLE && leader_site_can_lead(member),
		.is_transferring = leader_site_is_transferring(member),
	};

	if (!is_close_to(report.quorum_us, sent->quorum_us) || report.can_lead != sent->can_lead ||
	    report.is_transferring != sent->is_transferring) {
		*sent = report;
		peers_send_facts(member);
	}
	turns_set_distance(member, write_path_us(member));
}

void
sites_encode_facts(const struct member *member, struct buffer *out)
{
	const struct site_report *report = &member->membership.report;

	pack_string(out, slice_of(member->site));
	pack_u64(out, report->quorum_us);
	pack_bool(out, report->can_lead);
	pack_bool(out, report->is_transferring);
}

bool
sites_decode_facts(struct fields *fields, struct peer_facts *facts)
{
	struct slice site = field_optional_string(fields);

	facts->report.quorum_us = field_number(fields, DISTANCE_MAX_US);
	facts->report.can_lead = fields_next(fields) && cursor_bool(fields->cursor);
	facts->report.is_transferring = fields_next(fields) && cursor_bool(fields->cursor);
	if (fields->cursor->failed || site.size > MEMBER_NAME_MAX)
		return false;
	if (site.size == 0)
		return true;
	memcpy(facts->site, site.bytes, site.size);
	facts->site[site.size] = '\0';
	return strlen(facts->site) == site.size && naming_check_name(facts->site) == NULL;
}
