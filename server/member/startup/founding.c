/* Which members a data directory is for, and whether the configuration may still correct that. */
#include "server/member/startup/founding.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/error.h"

#define LIST_SIZE (PAXOS_VOTERS_MAX * (MEMBER_NAME_MAX + MEMBER_ADDRESS_MAX + 2) + 1)

static int
compare_names(const void *a, const void *b)
{
	return strcmp(((const struct member_identity *)a)->name,
	              ((const struct member_identity *)b)->name);
}

static const struct member_identity *
find_name(const struct identity *identity, const char *name)
{
	for (unsigned i = 0; i < identity->member_count; i++) {
		if (strcmp(identity->members[i].name, name) == 0)
			return &identity->members[i];
	}
	return NULL;
}

/* "a=HOST:PORT,b=HOST:PORT", as it is written in the configuration. */
static void
write_list(const struct member_identity *members, unsigned count, char *text)
{
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < count && used < LIST_SIZE; i++)
		used += (size_t)snprintf(text + used, LIST_SIZE - used, "%s%s=%s", i > 0 ? "," : "",
		                         members[i].name, members[i].address);
}

static bool
is_same_list(const struct identity *identity, const struct member_options *options)
{
	uint8_t in_force[CLUSTER_ID_SIZE];
	uint8_t configured[CLUSTER_ID_SIZE];

	/* Version 1 has the founders; since then members have come or gone, or moved. */
	if (identity->version > 1 || options->peers_are_default || options->peer_count == 0)
		return true;
	identity_cluster_id(identity->members, identity->member_count, in_force);
	identity_cluster_id(options->peers, options->peer_count, configured);
	return memcmp(in_force, configured, sizeof in_force) == 0;
}

static bool
names_only_members(const struct identity *identity, const struct member_options *options)
{
	for (unsigned i = 0; i < options->peer_count; i++)
		if (find_name(identity, options->peers[i].name) == NULL)
			return false;
	return true;
}

enum founding
founding_judge(const struct identity *identity, const struct member_options *options, char *text)
{
	const struct member_identity *self = NULL;
	char in_force[LIST_SIZE];
	char configured[LIST_SIZE];

	text[0] = '\0';
	for (unsigned i = 0; i < identity->member_count; i++) {
		if (identity->members[i].id == identity->self)
			self = &identity->members[i];
	}
	write_list(identity->members, identity->member_count, in_force);
	write_list(options->peers, options->peer_count, configured);
	if (self && strcmp(self->name, options->name) != 0) {
		snprintf(text, FOUNDING_TEXT_SIZE,
		         "%s belongs to member \"%s\", not \"%s\": use that --name or a different "
		         "--data; stored peers: %s; configured peers: %s",
		         options->data, self->name, options->name, in_force, configured);
		return FOUNDING_FOREIGN;
	}
	/* Founders have the first ids, from 1, and version 0 or 1 until somebody comes or goes. */
	if (options->join != NULL && (identity->self == 1 || identity->version <= 1)) {
		snprintf(text, FOUNDING_TEXT_SIZE,
		         "%s belongs to an initial member of an ensemble with the peers %s and "
		         "cannot join another: to join, use a new or empty --data directory; to "
		         "start the existing member, omit --join",
		         options->data, in_force);
		return FOUNDING_FOREIGN;
	}
	if (is_same_list(identity, options))
		return FOUNDING_SAME;
	if (ballot_is_none(identity->promised)) {
		snprintf(text, FOUNDING_TEXT_SIZE,
		         "this member has not voted yet, so it adopts the corrected peers at "
		         "startup: %s; previous peers: %s",
		         configured, in_force);
		return FOUNDING_CORRECTED;
	}
	if (names_only_members(identity, options)) {
		snprintf(text, FOUNDING_TEXT_SIZE,
		         "the configured peers differ from the membership: a member whose address "
		         "has "
		         "changed moves there when it starts with this list; if that is not "
		         "intended, "
		         "set peers to the current list; current: %s; configured: %s",
		         in_force, configured);
		return FOUNDING_SETTLED;
	}
	snprintf(text, FOUNDING_TEXT_SIZE,
	         "the configured peers are ignored: this member already belongs to an ensemble, "
	         "whose membership is changed with `synod member`; set peers to the current list, "
	         "or form a new ensemble in new data directories, see synodd(8), Identity; "
	         "current: %s; configured: %s",
	         in_force, configured);
	return FOUNDING_SETTLED;
}

int
founding_identity(const struct member_options *options, const struct identity *before,
                  struct identity *identity, char *why)
{
	*identity = (struct identity){.epoch = 1, .member_count = options->peer_count};
	memcpy(identity->disk_id, before->disk_id, sizeof identity->disk_id);
	memcpy(identity->members, options->peers, options->peer_count * sizeof *options->peers);
	qsort(identity->members, identity->member_count, sizeof identity->members[0],
	      compare_names);
	for (unsigned i = 0; i < identity->member_count; i++) {
		struct member_identity *row = &identity->members[i];
		const struct member_identity *known = find_name(before, row->name);

		row->id = i + 1;
		row->has_disk_id = known && known->has_disk_id;
		if (row->has_disk_id)
			memcpy(row->disk_id, known->disk_id, sizeof row->disk_id);
		if (strcmp(row->name, options->name) == 0) {
			identity->self = row->id;
			row->has_disk_id = true;
			memcpy(row->disk_id, identity->disk_id, sizeof row->disk_id);
		}
	}
	if (identity->self == 0) {
		snprintf(why, MEMBER_WHY_SIZE, "--name %s is not listed in --peers", options->name);
		return SYNOD_BAD_CONFIG;
	}
	identity_cluster_id(identity->members, identity->member_count, identity->cluster_id);
	return SYNOD_OK;
}
