/* Keeps new members from founding a second ensemble beside an existing one. */
#include "server/member/startup/bootstrap.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/changes.h"
#include "server/member/startup/founding.h"
#include "server/member/state.h"
#include "shared/base/error.h"

/* Return false for a restored or recovered ensemble, whose id depends on its backup as well. */
static bool
is_named_after_peers(const struct identity *identity)
{
	uint8_t id[CLUSTER_ID_SIZE];

	identity_cluster_id(identity->members, identity->member_count, id);
	return memcmp(id, identity->cluster_id, CLUSTER_ID_SIZE) == 0;
}

/* After a restore or recovery, leftover members may have the configured list.  They are no reason
 * to stop. */
static void
note_rival(struct member *member)
{
	const struct identity *identity = &member->identity;
	const struct member_options *options = &member->options;
	char text[FOUNDING_TEXT_SIZE];

	if (founding_judge(identity, options, text) != FOUNDING_SETTLED ||
	    !is_named_after_peers(identity))
		return;
	member->bootstrap.has_rival_id = true;
	identity_cluster_id(options->peers, options->peer_count, member->bootstrap.rival_id);
}

void
bootstrap_init(struct member *member)
{
	const struct identity *identity = &member->identity;

	member->bootstrap.begun_ms = clock_now_ms(member->options.clock);
	member->bootstrap.is_founder = identity->version == 0 && identity->member_count > 1 &&
	                               is_named_after_peers(identity);
	note_rival(member);
}

void
bootstrap_listen(struct member *member)
{
	const struct member_options *options = &member->options;
	const struct member_identity *self = member_find(member, member->identity.self);

	if (!member->bootstrap.has_rival_id || options->listen != NULL)
		return;
	for (unsigned i = 0; i < options->peer_count; i++) {
		const struct member_identity *peer = &options->peers[i];

		if (strcmp(peer->name, self->name) != 0 ||
		    strcmp(peer->address, self->address) == 0)
			continue;
		if (links_listen_also(member->links, peer->address) != SYNOD_OK)
			log_warning("cannot listen on %s, this member's address in the configured "
			            "peers: new members with that peer list could form a second "
			            "ensemble",
			            peer->address);
		return;
	}
}

bool
bootstrap_is_founding(const struct member *member)
{
	return member->bootstrap.is_founder && ballot_is_none(member->view.ballot);
}

static bool
is_listed(const struct member *member, uint64_t id)
{
	return id != member->identity.self && id <= PAXOS_VOTERS_MAX;
}

const struct member_identity *
bootstrap_refuser(const struct member *member)
{
	if (!bootstrap_is_founding(member))
		return NULL;
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *other = &member->identity.members[i];

		if (is_listed(member, other->id) &&
		    member->bootstrap.peers[other->id].refusal != SYNOD_OK)
			return other;
	}
	return NULL;
}

/* Return a listed member that has not accepted a link yet and is still waited for, or NULL. */
static const struct member_identity *
find_awaited(const struct member *member)
{
	if (!bootstrap_is_founding(member) ||
	    member->now_ms >= member->bootstrap.begun_ms + BOOTSTRAP_WAIT_MS)
		return NULL;
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *other = &member->identity.members[i];

		if (is_listed(member, other->id) &&
		    !member->bootstrap.peers[other->id].has_accepted)
			return other;
	}
	return NULL;
}

bool
bootstrap_is_waiting(const struct member *member)
{
	return bootstrap_refuser(member) != NULL || find_awaited(member) != NULL;
}

uint64_t
bootstrap_quiet_until_ms(const struct member *member)
{
	const struct bootstrap *bootstrap = &member->bootstrap;

	/* With other voters, the ensemble does not depend on this member's election. */
	if (!bootstrap->has_rival_id || changes_voters(member) > 1)
		return 0;
	return bootstrap->begun_ms + BOOTSTRAP_LISTEN_MS;
}

bool
bootstrap_describe(const struct member *member, char *text, size_t size)
{
	const struct member_identity *other = bootstrap_refuser(member);

	if (other == NULL)
		return false;
	snprintf(text, size, "cannot form an ensemble: member %.40s rejects this member (%s)",
	         other->name, error_name(member->bootstrap.peers[other->id].refusal));
	return true;
}

void
bootstrap_on_accepted(struct member *member, uint64_t peer)
{
	if (is_listed(member, peer))
		member->bootstrap.peers[peer] = (struct bootstrap_peer){.has_accepted = true};
}

static const char *
advice_for(int error)
{
	if (error == SYNOD_WRONG_DISK)
		return "the ensemble already exists and this member had a different data "
		       "directory: put that directory back, or use `synod member replace`, or "
		       "--recover if a majority is lost";
	if (error == SYNOD_WRONG_CLUSTER)
		return "to grow an existing ensemble, empty this data directory and use `synod "
		       "member add`; to form a new one, give all members the same peers";
	return "correct the address, certificate or version of that member, or stop it and "
	       "restart this one";
}

void
bootstrap_on_refused(struct member *member, uint64_t peer, int error)
{
	const struct member_identity *other = member_find(member, peer);

	if (!bootstrap_is_founding(member) || other == NULL || !is_listed(member, peer) ||
	    error == SYNOD_RETRY || error == SYNOD_TIMEOUT || error == SYNOD_BUSY ||
	    error == member->bootstrap.peers[peer].refusal)
		return;
	member->bootstrap.peers[peer] = (struct bootstrap_peer){.refusal = error};
	log_error("cannot form an ensemble: member %s at %s rejects this member (%s); %s",
	          other->name, other->address, error_name(error), advice_for(error));
}

/* Before the first promise, members only exchange pre-votes for the first ballot. */
void
bootstrap_on_message(struct member *member, const struct paxos_message *message)
{
	bool is_prevote =
		message->type == MESSAGE_PREVOTE || message->type == MESSAGE_PREVOTE_ANSWER;

	if (!is_prevote || message->ballot.epoch > 1 || message->ballot.round > 1)
		member->bootstrap.is_founder = false;
}

void
bootstrap_on_foreign_hello(struct member *member, const struct hello *hello)
{
	const struct slice rival_id = {member->bootstrap.rival_id, CLUSTER_ID_SIZE};
	bool has_founded = hello->pledge.is_known && hello->pledge.promised[1] > 0;

	if (!member->bootstrap.has_rival_id || !has_founded ||
	    !slice_equal(hello->cluster_id, rival_id))
		return;
	member_fatal(
		member, SYNOD_WRONG_CLUSTER,
		"the other members in the configured peers have formed a second ensemble, and this "
		"data directory belongs to the first: stop them, empty their data directories, set "
		"peers back to the current member list, and add members with `synod member add`");
}
