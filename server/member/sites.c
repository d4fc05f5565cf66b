/* Site labels, and their part of the FACTS frame. */
#include "server/member/sites.h"

#include <string.h>

#include "server/member/state.h"

const char *
sites_of(const struct member *member, uint64_t id)
{
	if (id == member->identity.self)
		return member->site;
	if (member_find(member, id) == NULL)
		return "";
	return member->membership.peer_facts[member_index(member, id)].site;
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

	facts->report.quorum_us = field_u64(fields);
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
