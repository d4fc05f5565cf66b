/* What members say of themselves and of each other. */
#include <stdlib.h>
#include <string.h>

#include "client/api/query.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"
#include "shared/protocol/fields.h"

/* Public structures with the memory behind them; each starts with the public part. */
struct status_block {
	struct synod_status status;
	struct arena arena;
};

struct members_block {
	struct synod_members members;
	struct arena arena;
	uint64_t responder; /* the id of the member whose list it is */
};

static const char *
text_of(struct arena *arena, struct slice text)
{
	return text.bytes != NULL ? arena_copy(arena, text) : "";
}

static const char *
role_name(uint8_t role)
{
	switch (role) {
	case ROLE_FOLLOWER: return "follower";
	case ROLE_CANDIDATE: return "candidate";
	case ROLE_LEADER: return "leader";
	case ROLE_LEARNER: return "learner";
	default: return "unknown";
	}
}

/* ---- status ---- */

static void
convert_stalls(struct arena *arena, const struct stall_list *from, struct synod_member_status *to)
{
	struct synod_stall *stalls = arena_alloc(arena, from->count * sizeof *stalls);

	if (stalls == NULL)
		return;
	for (uint32_t i = 0; i < from->count; i++) {
		stalls[i].cause = text_of(arena, from->rows[i].cause);
		stalls[i].duration_us = from->rows[i].duration_us;
		stalls[i].ago_ms = from->rows[i].ago_ms;
	}
	to->stalls = stalls;
	to->stall_count = from->count;
}

static const struct synod_figures *
convert_figures(struct arena *arena, const struct figure_list *from)
{
	struct synod_figure *figures = arena_alloc(arena, from->count * sizeof *figures);
	struct synod_figures *to = arena_alloc(arena, sizeof *to);

	if (to == NULL)
		return NULL;
	*to = (struct synod_figures){.figures = figures};
	for (uint32_t i = 0; i < from->count && figures != NULL; i++) {
		figures[i].name = text_of(arena, from->rows[i].name);
		figures[i].number = from->rows[i].number;
		to->count++;
	}
	return to;
}

static void
convert_status(struct arena *arena, const struct member_status *from,
               struct synod_member_status *to, struct synod_member_details *details)
{
#define STATUS_DETAIL(field, text)         details->field = from->field;
#define STATUS_DETAIL_TEXT(field, text)    details->field = text_of(arena, from->field);
#define STATUS_TEXT(field, text)           to->field = text_of(arena, from->field);
#define STATUS_NUMBER(field, text)         to->field = from->field;
#define STATUS_ROLE(field)                 to->field = role_name(from->field);
#define STATUS_STALLS(field)               convert_stalls(arena, &from->field, to);
#define STATUS_FIGURES(field, label, text) to->field = convert_figures(arena, &from->field);
#include "shared/protocol/status.def"
}

static void
fill_unreachable(struct arena *arena, const struct answer *answer, struct synod_member_status *to)
{
	to->name = to->role = to->leader = to->ballot = "";
	to->state_hash = to->software = to->cluster_id = "";
	to->problem = text_of(arena, slice_of(answer->text));
}

/* The same member under a second address is not told twice.  Ids are unique within one ensemble
 * only. */
static bool
is_told(const struct synod_status *status, const struct member_status *member)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (status->members[i].error == SYNOD_OK &&
		    status->members[i].member_id == member->member_id &&
		    slice_equal(slice_of(status->members[i].cluster_id), member->cluster_id))
			return true;
	return false;
}

static void
add_status(struct status_block *block, const struct answer *answer)
{
	struct synod_member_status *to = &block->status.members[block->status.member_count];
	struct synod_member_details *details = arena_alloc(&block->arena, sizeof *details);
	struct member_status from;
	int error = answer->error;

	if (details == NULL)
		return;
	*details = (struct synod_member_details){.site = "",
	                                         .leader_site = "",
	                                         .level_blockers = "",
	                                         .expiring_clients = "",
	                                         .shared_settings = ""};
	if (error == SYNOD_OK)
		error = member_status_decode(answer->result, &from);
	if (error == SYNOD_OK && is_told(&block->status, &from))
		return;
	to->error = error;
	to->details = details;
	to->endpoint = text_of(&block->arena, slice_of(answer->address));
	if (error == SYNOD_OK)
		convert_status(&block->arena, &from, to, details);
	else
		fill_unreachable(&block->arena, answer, to);
	block->status.member_count++;
}

/* ENDPOINT NULL: everybody. */
static int
ask(struct synod *synod, const char *endpoint, struct slice body, unsigned timeout_ms,
    struct answer **answers, unsigned *count)
{
	if (endpoint == NULL)
		return query_all(synod, OP_STATUS, body, timeout_ms, NULL, answers, count);
	*count = 1;
	*answers = calloc(1, sizeof **answers);
	if (*answers == NULL)
		return SYNOD_NO_MEMORY;
	(*answers)->address = endpoint;
	return query(synod, *answers, 1, OP_STATUS, body, timeout_ms);
}

static int
ask_status(struct synod *synod, const char *endpoint, unsigned timeout_ms,
           struct synod_status **status)
{
	struct buffer body = BUFFER_EMPTY;
	struct answer *answers = NULL;
	struct status_block *block;
	unsigned count = 0;
	int error = query_begin(synod, status);

	if (error != SYNOD_OK)
		return error;
	*status = NULL;
	pack_array(&body, 0);
	block = calloc(1, sizeof *block);
	if (block == NULL || body.failed)
		error = SYNOD_NO_MEMORY;
	if (error == SYNOD_OK)
		error = ask(synod, endpoint, buffer_slice(&body), timeout_ms, &answers, &count);
	if (error == SYNOD_OK)
		block->status.members =
			arena_alloc(&block->arena, count * sizeof *block->status.members);
	for (unsigned i = 0; i < count && error == SYNOD_OK && !block->arena.has_failed; i++)
		add_status(block, &answers[i]);
	if (error == SYNOD_OK && block->arena.has_failed)
		error = SYNOD_NO_MEMORY;
	answers_free(answers, count);
	buffer_fini(&body);
	query_end(synod);
	if (error == SYNOD_OK)
		*status = &block->status;
	else if (block != NULL)
		synod_status_free(&block->status);
	return error;
}

int
synod_status(struct synod *synod, unsigned timeout_ms, struct synod_status **status)
{
	return ask_status(synod, NULL, timeout_ms, status);
}

int
synod_status_of(struct synod *synod, const char *endpoint, unsigned timeout_ms,
                struct synod_status **status)
{
	struct endpoints one;
	int error = endpoint != NULL ? endpoints_init(&one, endpoint) : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	error = SYNOD_BAD_ARGUMENT;
	if (endpoints_count(&one) == 1)
		error = ask_status(synod, endpoints_at(&one, 0), timeout_ms, status);
	endpoints_fini(&one);
	return error;
}

void
synod_status_free(struct synod_status *status)
{
	struct status_block *block = (struct status_block *)status;

	if (block == NULL)
		return;
	arena_fini(&block->arena);
	free(block);
}

/* ---- members ---- */

static void
read_member(struct arena *arena, struct cursor *cursor, struct synod_member *member)
{
	struct fields fields = fields_enter(cursor, 4);

	member->id = field_u64(&fields);
	member->name = text_of(arena, field_string(&fields));
	member->peer_address = text_of(arena, field_optional_string(&fields));
	member->client_address = text_of(arena, field_optional_string(&fields));
	member->role = role_name((uint8_t)field_number(&fields, UINT8_MAX));
	member->reachable = fields_next(&fields) && cursor_bool(cursor);
	member->matched = field_u64(&fields);
	member->standing = field_u64(&fields);
	member->aim = field_u64(&fields);
	member->lag = field_u64(&fields);
	fields_leave(&fields);
	if (member->standing == STANDING_LEARNER || member->standing == STANDING_INVITED)
		member->role = member->standing == STANDING_LEARNER ? "learner" : "invited";
}

static int
read_members(struct members_block *block, struct slice result)
{
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, result);
	count = cursor_array(&cursor);
	block->members.members = arena_alloc(&block->arena, count * sizeof *block->members.members);
	if (block->members.members == NULL)
		return SYNOD_NO_MEMORY;
	for (uint32_t i = 0; i < count && !cursor.failed; i++)
		read_member(&block->arena, &cursor, &block->members.members[i]);
	block->members.member_count = count;
	cursor_leave(&cursor);
	return block->arena.has_failed ? SYNOD_NO_MEMORY : cursor_finish(&cursor);
}

static const struct synod_member *
leader_of(const struct synod_members *members)
{
	for (size_t i = 0; i < members->member_count; i++)
		if (strcmp(members->members[i].role, "leader") == 0)
			return &members->members[i];
	return NULL;
}

/* Return the client address of the leader in MEMBERS, or NULL if it has none to dial. */
static const char *
leader_address(const struct synod_members *members)
{
	const struct synod_member *leader = leader_of(members);

	if (leader == NULL || leader->client_address[0] == '\0' ||
	    naming_host_is_any(leader->client_address))
		return NULL;
	return leader->client_address;
}

/* 2: the leader's own list; 1: one that names a leader; 0: any other.  Only the leader knows how
 * far the others are. */
static unsigned
rank_of(const struct members_block *block)
{
	const struct synod_member *leader = leader_of(&block->members);

	if (leader == NULL)
		return 0;
	return leader->id == block->responder ? 2 : 1;
}

static bool
is_complete(struct slice result, uint64_t responder)
{
	struct members_block block = {.responder = responder};
	bool is_leaders = read_members(&block, result) == SYNOD_OK && rank_of(&block) == 2;

	arena_fini(&block.arena);
	return is_leaders;
}

static void
members_replace(struct members_block **best, struct members_block *block)
{
	synod_members_free(*best != NULL ? &(*best)->members : NULL);
	*best = block;
}

/* Choose the first answer of the highest rank.  Returns SYNOD_OK also if there is none. */
static int
choose_members(const struct answer *answers, unsigned count, struct members_block **best)
{
	int error = SYNOD_OK;

	for (unsigned i = 0; i < count; i++) {
		struct members_block *block;

		if (answers[i].error != SYNOD_OK)
			continue;
		block = calloc(1, sizeof *block);
		if (block == NULL)
			return SYNOD_NO_MEMORY;
		block->responder = answers[i].target.member;
		error = read_members(block, answers[i].result);
		if (error == SYNOD_OK && (*best == NULL || rank_of(block) > rank_of(*best)))
			members_replace(best, block);
		else
			synod_members_free(&block->members);
	}
	return *best != NULL ? SYNOD_OK : error;
}

/* Through a follower: ask its leader.  If that does not answer, what is known has to do. */
static void
ask_leader(struct synod *synod, struct slice body, unsigned timeout_ms, struct members_block **best)
{
	struct answer answer = {.address = leader_address(&(*best)->members)};
	struct members_block *block = NULL;

	if (answer.address == NULL || rank_of(*best) == 2)
		return;
	if (query(synod, &answer, 1, OP_MEMBERS, body, timeout_ms) == SYNOD_OK &&
	    choose_members(&answer, 1, &block) == SYNOD_OK && block != NULL)
		members_replace(best, block);
	answer_fini(&answer);
}

int
synod_members(struct synod *synod, unsigned timeout_ms, struct synod_members **members)
{
	struct buffer body = BUFFER_EMPTY;
	struct members_block *best = NULL;
	struct answer *answers = NULL;
	unsigned count = 0;
	int error = query_begin(synod, members);

	if (error != SYNOD_OK)
		return error;
	*members = NULL;
	pack_array(&body, 0);
	error = body.failed ? SYNOD_NO_MEMORY
	                    : query_all(synod, OP_MEMBERS, buffer_slice(&body), timeout_ms,
	                                is_complete, &answers, &count);
	if (error == SYNOD_OK)
		error = choose_members(answers, count, &best);
	if (error == SYNOD_OK && best == NULL)
		error = query_error(synod, answers, count);
	if (error == SYNOD_OK)
		ask_leader(synod, buffer_slice(&body), timeout_ms, &best);
	answers_free(answers, count);
	buffer_fini(&body);
	query_end(synod);
	if (error == SYNOD_OK)
		*members = &best->members;
	return error;
}

/* A member answers a linearizable read, even with a denial, only when it is up to date. */
static int
ask_current_members(struct synod *synod, struct answer *answer, unsigned timeout_ms)
{
	struct buffer body = BUFFER_EMPTY;
	int error;

	operation_encode(&body, &(struct operation){.op = OP_STAT, .path = slice_of("/")}, NULL);
	error = body.failed ? SYNOD_NO_MEMORY
	                    : query(synod, answer, 1, OP_STAT, buffer_slice(&body), timeout_ms);
	if (error == SYNOD_OK && (answer->error == SYNOD_OK || answer->error == SYNOD_DENIED)) {
		answer_fini(answer);
		buffer_clear(&body);
		pack_array(&body, 0);
		error = query(synod, answer, 1, OP_MEMBERS, buffer_slice(&body), timeout_ms);
	}
	buffer_fini(&body);
	return error;
}

int
handle_current_members(struct synod *synod, unsigned timeout_ms, struct synod_members **members)
{
	struct members_block *block = NULL;
	struct answer *answers;
	unsigned count;
	int error = query_begin(synod, members);

	if (error != SYNOD_OK)
		return error;
	answers = answers_new(synod, &count);
	error = answers != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
	for (unsigned i = 0; i < count && error == SYNOD_OK && block == NULL; i++) {
		error = ask_current_members(synod, &answers[i], timeout_ms);
		if (error == SYNOD_OK)
			error = choose_members(&answers[i], 1, &block);
	}
	if (error == SYNOD_OK && block == NULL)
		error = query_error(synod, answers, count);
	answers_free(answers, count);
	query_end(synod);
	*members = block != NULL ? &block->members : NULL;
	return error;
}

void
synod_members_free(struct synod_members *members)
{
	struct members_block *block = (struct members_block *)members;

	if (block == NULL)
		return;
	arena_fini(&block->arena);
	free(block);
}

/* ---- transfer ---- */

/* Whether another member may give a better answer. */
static bool
is_worth_going_on(int error)
{
	return requests_is_transient(error) ||
	       (error >= SYNOD_WRONG_PROTOCOL && error <= SYNOD_UNTRUSTED);
}

/* Ask the follower at ADDRESS for its leader, and send TRANSFER there.  Returns the leader's
 * answer, or SYNOD_RETRY if it could not be asked. */
static int
transfer_at_leader(struct synod *synod, const char *address, struct slice transfer,
                   unsigned timeout_ms)
{
	struct answer follower = {.address = address}, leader = {0};
	struct buffer body = BUFFER_EMPTY;
	struct members_block *block = NULL;
	int error = SYNOD_RETRY;

	pack_array(&body, 0);
	if (!body.failed &&
	    query(synod, &follower, 1, OP_MEMBERS, buffer_slice(&body), timeout_ms) == SYNOD_OK &&
	    choose_members(&follower, 1, &block) == SYNOD_OK && block != NULL)
		leader.address = leader_address(&block->members);
	if (leader.address != NULL &&
	    query(synod, &leader, 1, OP_TRANSFER, transfer, timeout_ms) == SYNOD_OK &&
	    leader.frame.size > 0)
		error = leader.error;
	members_replace(&block, NULL);
	answer_fini(&leader);
	answer_fini(&follower);
	buffer_fini(&body);
	return error;
}

/* None of the COUNT members that were asked has done the transfer. */
static int
transfer_elsewhere(struct synod *synod, const struct answer *answers, unsigned count,
                   struct slice transfer, unsigned timeout_ms)
{
	int error = SYNOD_RETRY;

	if (answers[count - 1].frame.size > 0 && !is_worth_going_on(answers[count - 1].error))
		return answers[count - 1].error;
	for (unsigned i = 0; i < count && error == SYNOD_RETRY; i++)
		if (answers[i].error == SYNOD_RETRY)
			error = transfer_at_leader(synod, answers[i].address, transfer, timeout_ms);
	return error == SYNOD_RETRY ? query_error(synod, answers, count) : error;
}

/* One after the other: only the leader can do it, the others say so or pass it on. */
int
synod_transfer(struct synod *synod, const char *name, unsigned timeout_ms)
{
	const struct operation transfer = {
		.op = OP_TRANSFER,
		.member = slice_of(name != NULL ? name : ""),
	};
	struct buffer body = BUFFER_EMPTY;
	struct answer *answers;
	unsigned count = 0;
	unsigned asked = 0;
	int error = query_begin(synod, synod);

	if (error != SYNOD_OK)
		return error;
	request_body_encode(&body, &transfer);
	answers = answers_new(synod, &count);
	if (body.failed || answers == NULL)
		error = SYNOD_NO_MEMORY;
	while (error == SYNOD_OK && asked < count) {
		error = query(synod, &answers[asked], 1, OP_TRANSFER, buffer_slice(&body),
		              timeout_ms);
		if (!is_worth_going_on(answers[asked++].error))
			break;
	}
	if (error == SYNOD_OK && answers[asked - 1].error != SYNOD_OK)
		error = transfer_elsewhere(synod, answers, asked, buffer_slice(&body), timeout_ms);
	answers_free(answers, count);
	buffer_fini(&body);
	query_end(synod);
	return error;
}
