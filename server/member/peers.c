/* Peers: the core's messages, and who the other members are. */
#include "server/member/peers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/addresses.h"
#include "server/member/changes.h"
#include "server/member/checkpoints.h"
#include "server/member/levels.h"
#include "server/member/pledges.h"
#include "server/member/proposals.h"
#include "server/member/request/forward.h"
#include "server/member/session/keepalives.h"
#include "server/member/snapshots.h"
#include "server/member/state.h"
#include "server/paxos/codec.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/fields.h"

/* ---- the core's messages ---- */

void
peers_send_messages(struct member *member)
{
	if (bootstrap_is_waiting(member) || restoring_is_pending(member))
		return;
	for (uint32_t i = 0; i < member->update.message_count; i++) {
		const struct paxos_message *message = &member->update.messages[i];

		pledges_note(member, member->identity.self, message);
		buffer_clear(&member->scratch);
		paxos_message_encode(&member->scratch, message);
		CHECK(!member->scratch.failed);
		links_send(member->links, message->to, FRAME_PAXOS, buffer_slice(&member->scratch));
	}
}

static bool
is_another(const struct member *member, uint64_t slot, const struct entry *entry)
{
	const struct entry *own = paxos_entry(member->paxos, slot);

	return own && (own->kind != entry->kind || own->size != entry->size ||
	               memcmp(own->bytes, entry->bytes, own->size) != 0);
}

/*
 * Every later leader's log has what is chosen.  One that has not was elected by
 * members that forgot what they accepted: their disks are as they were before.
 * This member knows better, so it does not follow.
 */
static bool
contradicts_chosen(const struct member *member, const struct paxos_message *message)
{
	if (message->type != MESSAGE_ACCEPT_SYNC ||
	    ballot_compare(message->ballot, member->view.ballot) < 0 ||
	    ballot_compare(message->ballot, member->chosen_ballot) <= 0)
		return false;
	if (message->length < member->view.chosen)
		return true;
	for (uint32_t i = 0; i < message->entry_count; i++) {
		uint64_t slot = message->previous + 1 + i;

		if (slot <= member->view.chosen && is_another(member, slot, message->entries[i]))
			return true;
	}
	return false;
}

static void
stop_for_contradiction(struct member *member, uint64_t from)
{
	char why[512];

	snprintf(why, sizeof why,
	         "the log of leader %s is missing entries chosen up to slot %lu: the disks of "
	         "other members were lost or rolled back; keep this data directory, which has the "
	         "missing entries, and see synodd(8), DAMAGE",
	         member_find(member, from)->name, (unsigned long)member->view.chosen);
	member_fatal(member, SYNOD_CORRUPT, why);
}

static int
on_paxos(struct member *member, uint64_t from, struct slice body)
{
	struct paxos_event event = {.type = EVENT_MESSAGE};
	struct paxos_message message;

	if (restoring_is_pending(member))
		return SYNOD_OK;
	if (paxos_message_decode(body, &message))
		return SYNOD_BAD_MESSAGE;
	bootstrap_on_message(member, &message);
	if (message.from == from && contradicts_chosen(member, &message)) {
		stop_for_contradiction(member, from);
	} else if (message.from == from && message.to == member->identity.self &&
	           !bootstrap_is_waiting(member)) {
		pledges_note(member, from, &message);
		changes_note(member, from, &message);
		event.message = &message;
		member_step(member, &event);
	}
	paxos_message_fini(&message);
	return SYNOD_OK;
}

/* ---- identity ---- */

/*
 * A member's disk id is learnt at the first contact, made durable before the
 * first message counts, and never changes: a known member with another disk has
 * forgotten what it promised (Chandra et al., "Paxos Made Live", 5.1).
 */
static int
on_hello(void *owner, const struct hello *hello, char *why)
{
	struct member *member = owner;
	const struct member_identity *known = member_find(member, hello->member_id);

	if (!known)
		return changes_admit(member, hello, why);
	if (hello->disk_id.size != DISK_ID_SIZE) {
		snprintf(why, 256, "member %s sent no disk id", known->name);
		return SYNOD_WRONG_DISK;
	}
	if (levels_on_hello(member, hello, why))
		return SYNOD_WRONG_PROTOCOL;
	if (known->has_disk_id) {
		if (memcmp(known->disk_id, hello->disk_id.bytes, DISK_ID_SIZE) == 0) {
			pledges_on_hello(member, hello);
			return SYNOD_OK;
		}
		snprintf(why, 256,
		         "member %s has a different disk than before (replace it with `synod "
		         "member replace`): it has lost its Paxos promises",
		         known->name);
		return SYNOD_WRONG_DISK;
	}
	if (!member->membership.is_saving) {
		struct identity bound = member->identity;
		struct member_identity *row = &bound.members[known - member->identity.members];

		row->has_disk_id = true;
		memcpy(row->disk_id, hello->disk_id.bytes, DISK_ID_SIZE);
		member->membership.is_saving = true;
		recorder_bind(member->recorder, &bound);
	}
	snprintf(why, 256, "the disk id of member %s is being recorded: reconnect", known->name);
	return SYNOD_RETRY;
}

void
peers_on_identity(struct member *member, struct identity_item *item)
{
	changes_on_saved(member, &item->identity);
	free(item);
}

/* Another member's facts, as the replicated record has them. */
static const struct scan_member *
recorded(const struct member *member, uint64_t id)
{
	if (!member->leadership.scan)
		return NULL;
	for (uint32_t i = 0; i < member->leadership.scan->member_count; i++) {
		if (member->leadership.scan->members[i].id == id)
			return &member->leadership.scan->members[i];
	}
	return NULL;
}

/* What other members learnt about a disk binds this member too. */
static void
bind_recorded(struct member *member)
{
	struct identity bound = member->identity;
	bool is_new = false;

	for (unsigned i = 0; i < bound.member_count; i++) {
		const struct scan_member *row = recorded(member, bound.members[i].id);

		if (!row || !row->has_disk_id || bound.members[i].has_disk_id)
			continue;
		bound.members[i].has_disk_id = true;
		memcpy(bound.members[i].disk_id, row->disk_id, DISK_ID_SIZE);
		is_new = true;
	}
	if (is_new && !member->membership.is_saving) {
		member->membership.is_saving = true;
		recorder_bind(member->recorder, &bound);
	}
}

/* The leader records every member's addresses and disk, when they are new or have changed. */
static void
propose_facts(struct member *member)
{
	if (!member->view.is_serving || !member->leadership.has_sessions || member->disk.is_low)
		return;
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *known = &member->identity.members[i];
		struct scan_member *row = (struct scan_member *)recorded(member, known->id);
		const char *address = member->membership.client_addresses[i];
		struct command command = {
			.type = COMMAND_MEMBER,
			.member = known->id,
			.name = slice_of(known->name),
			.peer_address = slice_of(known->address),
			.client_address = slice_of(address),
			.disk_id = {known->disk_id, DISK_ID_SIZE},
		};

		if (!known->has_disk_id || !address[0] || known->part == PART_OUTSIDER ||
		    (row && strcmp(row->client_address, address) == 0 &&
		     strcmp(row->peer_address, known->address) == 0))
			continue;
		proposals_add_command(member, &command);
		if (!row && member->leadership.scan->member_count < MEMBERS_MAX)
			row = &member->leadership.scan
			               ->members[member->leadership.scan->member_count++];
		if (row) {
			row->id = known->id;
			memcpy(row->peer_address, known->address, sizeof row->peer_address);
			snprintf(row->client_address, sizeof row->client_address, "%s", address);
		}
	}
}

void
peers_on_scan(struct member *member, struct scan_item *item)
{
	(void)item;
	bind_recorded(member);
	levels_tick(member); /* before the first write of a client */
	propose_facts(member);
}

/* ---- facts ---- */

static void
send_facts(struct member *member, uint64_t peer)
{
	unsigned self = member_index(member, member->identity.self);

	buffer_clear(&member->scratch);
	pack_array(&member->scratch, 8 + SITES_FACT_COUNT + ADDRESSES_FACT_COUNT);
	pack_string(&member->scratch, slice_of(member->membership.client_addresses[self]));
	pack_string(&member->scratch, slice_of(addresses_reported(member)));
	pack_bool(&member->scratch, watchdog_blocked_ms(member) > 0);
	sites_encode_facts(member, &member->scratch);
	addresses_encode_facts(member, peer, &member->scratch);
	pack_bool(&member->scratch, member->access.is_enabled);
	pack_string(&member->scratch, slice_of(member->membership.ips.peers));
	pack_string(&member->scratch, slice_of(member->membership.ips.clients));
	pack_string(&member->scratch, slice_of(member->membership.http));
	pack_bool(&member->scratch, member->options.is_loopback_only);
	links_send(member->links, peer, FRAME_FACTS, buffer_slice(&member->scratch));
}

void
peers_send_facts(struct member *member)
{
	for (unsigned i = 0; i < member->identity.member_count; i++)
		send_facts(member, member->identity.members[i].id);
}

bool
peers_is_working(const struct member *member, unsigned index)
{
	uint64_t id = member->identity.members[index].id;

	if (id == member->identity.self)
		return watchdog_blocked_ms(member) == 0 &&
		       member->watchdog.state != READINESS_LAGGING;
	return links_is_up(member->links, id) && !member->membership.peer_facts[index].is_blocked;
}

static void
on_up(void *owner, uint64_t peer)
{
	struct member *member = owner;
	struct peer_facts *facts = &member->membership.peer_facts[member_index(member, peer)];
	struct peer_facts kept = {0};

	memcpy(kept.site, facts->site, sizeof kept.site);
	*facts = kept;
	log_info("connected to member %s", member_find(member, peer)->name);
	checkpoints_forget(member, peer);
	restoring_on_up(member, peer);
	pledges_on_up(member, peer); /* before anything that it could answer */
	send_facts(member, peer);
	if (member->view.role == ROLE_LEADER)
		member_step(member, &(struct paxos_event){.type = EVENT_CONNECTED});
}

static void
on_down(void *owner, uint64_t peer, int error)
{
	struct member *member = owner;

	log_info("lost the connection to member %s: %s", member_find(member, peer)->name,
	         error == SYNOD_CLOSED ? "connection closed" : error_text(error));
	forward_on_link_down(member, peer);
	restoring_on_down(member);
	if (peer != member->view.leader)
		return;
	keepalives_on_leader_change(member);
	links_probe(member->links, peer, error);
}

static void
on_unreachable(void *owner, uint64_t peer, unsigned took_ms)
{
	struct member *member = owner;
	struct paxos_event event = {.type = EVENT_UNREACHABLE, .unreachable = {peer, took_ms}};

	if (peer == member->view.leader)
		member_step(member, &event);
}

static bool
decode_text(struct fields *fields, char *zeroed, size_t size)
{
	struct slice text = field_optional_string(fields);

	if (text.size > 0 && text.size < size)
		memcpy(zeroed, text.bytes, text.size);
	return text.size < size;
}

static void
note_link(struct member *member, uint64_t peer, struct peer_facts *facts)
{
	struct connection *connection = links_connection(member->links, peer);

	if (connection == NULL)
		return;
	connection->stream->ops->peer_address(connection->stream, facts->link, sizeof facts->link);
	connection_release(connection);
}

static int
on_facts(struct member *member, uint64_t from, struct slice body)
{
	char *address = member->membership.client_addresses[member_index(member, from)];
	struct peer_facts facts = {0};
	struct cursor cursor;
	struct fields fields;
	struct slice text, peer_address;
	bool needs_answer;

	cursor_init(&cursor, body);
	fields = fields_enter(&cursor, 1);
	text = field_string(&fields);
	peer_address = field_optional_string(&fields);
	facts.is_blocked = fields_next(&fields) && cursor_bool(&cursor);
	if (!sites_decode_facts(&fields, &facts) || text.size > MEMBER_ADDRESS_MAX ||
	    peer_address.size > MEMBER_ADDRESS_MAX)
		return SYNOD_BAD_MESSAGE;
	if (peer_address.size > 0)
		memcpy(facts.address, peer_address.bytes, peer_address.size);
	if (!addresses_decode_facts(&fields, &facts))
		return SYNOD_BAD_MESSAGE;
	facts.has_access_control = fields_next(&fields) && cursor_bool(&cursor);
	if (!decode_text(&fields, facts.ips.peers, sizeof facts.ips.peers) ||
	    !decode_text(&fields, facts.ips.clients, sizeof facts.ips.clients) ||
	    !decode_text(&fields, facts.http, sizeof facts.http))
		return SYNOD_BAD_MESSAGE;
	facts.is_loopback_only = fields_next(&fields) && cursor_bool(&cursor);
	note_link(member, from, &facts);
	needs_answer = addresses_on_facts(member, from, &facts);
	if (strcmp(facts.site, sites_of(member, from)) != 0)
		member->membership.version++;
	member->membership.peer_facts[member_index(member, from)] = facts;
	bootstrap_on_accepted(member, from); /* it sends this only on a link that it has accepted */
	if (!slice_equal(slice_of(address), text))
		member->membership.version++;
	memcpy(address, text.bytes, text.size);
	address[text.size] = '\0';
	if (needs_answer)
		send_facts(member, from);
	propose_facts(member);
	return SYNOD_OK;
}

/* ---- frames ---- */

static int
on_frame(void *owner, uint64_t from, const struct frame *frame)
{
	static int (*const handlers[])(struct member *, uint64_t, struct slice) = {
		[FRAME_PAXOS] = on_paxos,
		[FRAME_FORWARD] = forward_on_request,
		[FRAME_FORWARDED] = forward_on_response,
		[FRAME_SESSIONS] = keepalives_on_sessions,
		[FRAME_SESSIONS_ALIVE] = keepalives_on_verdicts,
		[FRAME_FACTS] = on_facts,
		[FRAME_CHECKPOINT] = checkpoints_on_frame,
		[FRAME_PLEDGES] = pledges_on_news,
		[FRAME_RESTORE] = restoring_on_frame,
		[FRAME_LOAD] = loads_on_frame,
	};

	if (frame->type >= sizeof handlers / sizeof handlers[0] || !handlers[frame->type])
		return SYNOD_OK; /* a newer member's; this one does without */
	return handlers[frame->type](owner, from, frame->body);
}

static void
on_receiving(void *owner, uint64_t peer)
{
	struct member *member = owner;

	if (!restoring_is_pending(member) && !bootstrap_is_waiting(member))
		member_step(member,
		            &(struct paxos_event){.type = EVENT_RECEIVING, .receiving = peer});
}

static void
on_refused(void *owner, uint64_t peer, int error)
{
	bootstrap_on_refused(owner, peer, error);
	changes_on_refused(owner, peer, error);
}

static void
on_foreign_hello(void *owner, const struct hello *hello)
{
	bootstrap_on_foreign_hello(owner, hello);
}

const struct links_handler peers_handler = {
	.on_refused = on_refused,
	.on_foreign_hello = on_foreign_hello,
	.on_hello = on_hello,
	.on_up = on_up,
	.on_down = on_down,
	.on_unreachable = on_unreachable,
	.on_frame = on_frame,
	.on_receiving = on_receiving,
	.on_copier = snapshots_on_copier,
};
