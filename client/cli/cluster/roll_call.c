/* Finds the members that did not respond to a status request, and their rows. */
#include "client/cli/cluster/roll_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cluster/place.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"

#define LIST_MS     500 /* the call waits this long for a hung member */
#define NUMBERS_MAX 8   /* addresses of one host name */

/* ---- addresses ---- */

static unsigned
resolve(struct address address, struct address_number numbers[NUMBERS_MAX])
{
	struct socket_addresses found;

	snprintf(address.port, sizeof address.port, "1");
	lookup_blocking(&address, LIST_MS, &found);
	return socket_addresses_format(&found, numbers, NUMBERS_MAX);
}

static bool
is_same_host(const struct address *one, const struct address *other)
{
	struct address_number ones[NUMBERS_MAX], others[NUMBERS_MAX];
	unsigned one_count, other_count;

	if (strcmp(one->host, other->host) == 0)
		return true;
	one_count = resolve(*one, ones);
	other_count = one_count > 0 ? resolve(*other, others) : 0;
	for (unsigned i = 0; i < one_count; i++)
		for (unsigned k = 0; k < other_count; k++)
			if (strcmp(ones[i].text, others[k].text) == 0)
				return true;
	return false;
}

/* Return true if ENDPOINT is another spelling of the member's client address.  If that names no
 * host, the peer address does.  A member that never ran has no client address: any port fits. */
static bool
may_listen_at(const struct synod_member *member, const char *endpoint)
{
	struct address tried, known;
	bool has_port = address_parse(member->client_address, &known) == SYNOD_OK;

	if (address_parse(endpoint, &tried) != SYNOD_OK ||
	    (has_port && strcmp(tried.port, known.port) != 0))
		return false;
	if ((!has_port || place_is_any(member->client_address)) &&
	    address_parse(member->peer_address, &known) != SYNOD_OK)
		return false;
	return is_same_host(&tried, &known);
}

/* ---- rows ---- */

static bool
has_responded(const struct synod_status *status, const struct synod_member *member)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].error == SYNOD_OK &&
		    status->members[i].member_id == member->id)
			return true;
	return false;
}

/* Return the member whose address ENDPOINT is, or NULL if none or several fit. */
static const struct synod_member *
find_owner(const struct synod_status *status, const struct synod_members *members,
           const char *endpoint)
{
	const struct synod_member *owner = NULL;
	size_t count = 0;

	for (size_t i = 0; i < members->member_count; i++)
		if (strcmp(members->members[i].client_address, endpoint) == 0 &&
		    !place_is_any(endpoint))
			return &members->members[i];
	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		if (member->standing == SYNOD_INVITED || has_responded(status, member) ||
		    !may_listen_at(member, endpoint))
			continue;
		owner = member;
		count++;
	}
	return count == 1 ? owner : NULL;
}

static bool
has_row(const struct synod_status *status, const struct synod_member *member)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].name == member->name)
			return true;
	return false;
}

static void
add_row(struct synod_status *status, const struct synod_member *member)
{
	static const struct synod_member_details none = {.site = "",
	                                                 .leader_site = "",
	                                                 .level_blockers = "",
	                                                 .expiring_clients = "",
	                                                 .shared_settings = ""};

	status->members[status->member_count++] = (struct synod_member_status){
		.error = SYNOD_IO,
		.endpoint = place_is_any(member->client_address) ? "" : member->client_address,
		.name = member->name,
		.problem = "the other members cannot reach it",
		.details = &none,
	};
}

void
roll_call_compare(const struct synod_status *status, const struct synod_members *members,
                  struct roll_call *roll_call)
{
	size_t count = members != NULL ? members->member_count : 0;
	struct synod_status *rows = &roll_call->status;

	*roll_call = (struct roll_call){.have_all_responded = members != NULL};
	roll_call->absent = must_calloc(count + 1, sizeof(const struct synod_member *));
	rows->members = must_calloc(status->member_count + count + 1, sizeof *rows->members);
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *row = &status->members[i];
		const struct synod_member *owner =
			row->error != SYNOD_OK && count > 0
				? find_owner(status, members, row->endpoint)
				: NULL;

		rows->members[rows->member_count++] = *row;
		if (owner != NULL)
			rows->members[i].name = owner->name;
	}
	for (size_t i = 0; i < count; i++) {
		const struct synod_member *member = &members->members[i];

		if (member->standing == SYNOD_INVITED || has_responded(status, member))
			continue;
		roll_call->have_all_responded = false;
		if (!member->reachable && !has_row(rows, member))
			add_row(rows, member);
		if (has_row(rows, member))
			roll_call->absent[roll_call->absent_count++] = member;
	}
}

/* With several ensembles at the endpoints, the list could be that of any of them. */
void
roll_call_take(struct cli *cli, const struct synod_status *status, const struct verdict *verdict,
               struct roll_call *roll_call)
{
	struct synod_members *members = NULL;

	if (verdict->voters > 0 && verdict->foreign == 0 &&
	    synod_members(cli->synod, LIST_MS, &members) != SYNOD_OK)
		(void)synod_members(cli->synod, (unsigned)cli->options.number[OPTION_TIMEOUT],
		                    &members);
	roll_call_compare(status, members, roll_call);
	roll_call->members = members;
}

bool
roll_call_responds_elsewhere(const struct synod_status *status,
                             const struct synod_member_status *row)
{
	if (row->error == SYNOD_OK || row->name == NULL)
		return false;
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].error == SYNOD_OK &&
		    strcmp(status->members[i].name, row->name) == 0)
			return true;
	return false;
}

void
roll_call_fini(struct roll_call *roll_call)
{
	free(roll_call->status.members);
	free((void *)roll_call->absent);
	synod_members_free(roll_call->members);
	*roll_call = (struct roll_call){0};
}
