/* Decides who may take a member's place with an empty data directory. */
#include "server/member/request/rejoins.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/changes.h"
#include "server/member/leadership.h"
#include "server/member/request/pending.h"
#include "server/member/startup/presence.h"
#include "server/member/startup/rejoin_secret.h"
#include "server/member/state.h"
#include "server/network/greeting.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"

#define LOG_INTERVAL_MS 5000

/* ---- PRESENCE ---- */

static const struct member_identity *
find_peer(const struct member *member, struct slice name)
{
	for (unsigned i = 0; i < member->identity.member_count; i++)
		if (slice_equal(name, slice_of(member->identity.members[i].name)))
			return &member->identity.members[i];
	return NULL;
}

static uint64_t
id_of(const struct member *member, struct slice name)
{
	struct configuration configuration = *changes_configuration(member);
	const struct configured *recorded = configuration_named(&configuration, name);
	const struct member_identity *peer = find_peer(member, name);

	if (changes_are_recorded(member))
		return recorded != NULL ? recorded->id : 0;
	return peer != NULL ? peer->id : 0;
}

void
rejoins_presence(const struct member *member, const struct operation *question,
                 struct presence *presence)
{
	const struct member_identity *peer = find_peer(member, question->member);

	*presence = (struct presence){.member_id = id_of(member, question->member)};
	memcpy(presence->name, member->name, sizeof presence->name);
	memcpy(presence->founders_id, member->identity.cluster_id, CLUSTER_ID_SIZE);
	if (!bootstrap_is_founding(member))
		presence->state = PRESENCE_MEMBER;
	else if (peer != NULL && peer->has_disk_id)
		presence->state = PRESENCE_KNOWS_FORMER;
	else
		presence->state = PRESENCE_NEW;
}

void
rejoins_answer_presence(struct member *member, struct client *client, const struct request *request)
{
	struct operation question;
	struct presence presence;

	if (request_body_decode(OP_PRESENCE, request->body, &question, NULL) != SYNOD_OK) {
		clients_answer_error(client, request->xid, SYNOD_BAD_MESSAGE,
		                     "PRESENCE requires [member]");
		return;
	}
	rejoins_presence(member, &question, &presence);
	presence_send(client->connection, request->xid, &presence);
}

/* ---- authentication ---- */

/* The addresses come from the configuration, never from the request (shared/tls/tls_member.h). */
static bool
is_certificate_of(const struct member *member, const struct connection *connection,
                  struct slice name)
{
	const struct configuration *configuration = changes_configuration(member);
	struct tls_member members[CONFIGURED_MAX];
	struct tls_claim claim = {.others = members, .other_count = configuration->count};
	char reason[128];

	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *other = &configuration->members[i];

		members[i] = (struct tls_member){other->name, other->address};
		if (slice_equal(name, slice_of(other->name)))
			claim.member = members[i];
	}
	return claim.member.name != NULL &&
	       tls_member_check_stream(connection->stream, &claim, reason, sizeof reason);
}

static uint64_t *
penalty_of(struct member *member, const struct connection *connection)
{
	char address[MEMBER_ADDRESS_MAX + 1];
	const char *port;
	struct slice host;

	connection->stream->ops->peer_address(connection->stream, address, sizeof address);
	port = strrchr(address, ':');
	host = slice_of(address);
	if (port != NULL)
		host.size = (size_t)(port - address);
	return &member->requests.rejoins.penalty_until_ms[hash_bytes(host) % REJOINS_HOST_SLOTS];
}

static int
check_secret(struct member *member, const struct connection *connection,
             const struct operation *rejoin, const char **why)
{
	uint64_t *penalty_until_ms = penalty_of(member, connection);
	uint8_t expected[REJOIN_PROOF_SIZE];

	*why = "a wrong secret has just come from this host: try again in a second";
	if (member->now_ms < *penalty_until_ms)
		return SYNOD_BUSY;
	rejoin_secret_prove(member->options.rejoin_key, rejoin, expected);
	if (rejoin->secret.size == sizeof expected &&
	    sodium_memcmp(rejoin->secret.bytes, expected, sizeof expected) == 0)
		return SYNOD_OK;
	*penalty_until_ms = member->now_ms + REJOINS_PENALTY_MS;
	*why = "the secret is wrong: rejoin_secret_file must be the same on all members";
	return SYNOD_DENIED;
}

/* A certificate decides alone: all members share the secret, so it cannot tell them apart. */
static int
authenticate(struct member *member, const struct connection *connection,
             const struct operation *rejoin, const char **why)
{
	struct proof proof;

	connection_proof(connection, &proof);
	if (!member->options.accepts_rejoins)
		*why = "rejoin is off on this member";
	else if (proof.is_member && is_certificate_of(member, connection, rejoin->member))
		return SYNOD_OK;
	else if (proof.is_member || proof.name[0] != '\0' || member->options.rejoin_key == NULL)
		*why = "rejoining needs the certificate of the member with this name";
	else
		return check_secret(member, connection, rejoin, why);
	return SYNOD_DENIED;
}

/* ---- REJOIN ---- */

/* Try it on a copy, so that a member that has to wait does not fill the log with refusals. */
static int
check_change(const struct member *member, const struct operation *rejoin, bool *replaces,
             const char **why)
{
	struct configuration changed = *changes_configuration(member);
	int error = configuration_rejoin(&changed, rejoin, why);

	*replaces = changed.count > changes_configuration(member)->count;
	if (!*replaces || changes_absent_ms(member, rejoin->member_id) >= REJOINS_ABSENT_MS)
		return error;
	*why = "a member with this name is running, or was a moment ago";
	return SYNOD_BUSY;
}

static void
log_refusal(struct member *member, const struct pending *pending, struct slice name,
            const char *why)
{
	struct rejoins *rejoins = &member->requests.rejoins;
	struct stream *stream = pending->connection->stream;
	char address[MEMBER_ADDRESS_MAX + 1];

	if (pending->origin != 0 || member->now_ms < rejoins->quiet_until_ms)
		return;
	rejoins->quiet_until_ms = member->now_ms + LOG_INTERVAL_MS;
	stream->ops->peer_address(stream, address, sizeof address);
	log_warning("refused a request to rejoin as member %.*s: %s address=%s", (int)name.size,
	            (const char *)name.bytes, why, address);
}

bool
rejoins_admit(struct member *member, struct pending *pending, struct request *request)
{
	struct operation rejoin;
	const char *why = NULL;
	bool replaces = false;
	int error = request_body_decode(OP_REJOIN, request->body, &rejoin, NULL);

	if (error != SYNOD_OK || rejoin.member.size == 0 || rejoin.member.size > MEMBER_NAME_MAX ||
	    rejoin.disk.size != DISK_ID_SIZE) {
		pending_fail(member, pending, SYNOD_BAD_MESSAGE,
		             "REJOIN requires [member, secret, disk, member id]");
		return false;
	}
	if (pending->origin == 0)
		error = authenticate(member, pending->connection, &rejoin, &why);
	if (error == SYNOD_OK) {
		why = NULL;
		error = check_change(member, &rejoin, &replaces, &why);
	}
	if (error != SYNOD_OK) {
		log_refusal(member, pending, rejoin.member, why != NULL ? why : error_text(error));
		pending_fail(member, pending, error, why);
		return false;
	}
	if (replaces && member_leads(member))
		log_warning(
			"member %.*s has lost its data and rejoins as a new member: former_id=%lu",
			(int)rejoin.member.size, (const char *)rejoin.member.bytes,
			(unsigned long)rejoin.member_id);
	rejoin.secret = (struct slice){NULL, 0};
	buffer_clear(&member->body);
	request_body_encode(&member->body, &rejoin);
	request->body = buffer_slice(&member->body);
	return true;
}
