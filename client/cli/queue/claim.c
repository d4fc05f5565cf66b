/* Follows a claim while a command works on its item.  See claim.h. */
#include "client/cli/queue/claim.h"

#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

/* A shorter command needs no watch, which would double the requests for its item. */
constexpr uint64_t WATCH_AFTER_MS = 50;

constexpr unsigned READ_MS = 5000;

enum claim_state {
	CLAIM_HELD,
	CLAIM_LOST,     /* the item can be delivered again */
	CLAIM_FINISHED, /* the item is gone */
};

struct claim {
	struct synod *synod;
	struct buffer paths[ITEM_NODES];
	uint64_t token;
	uint64_t session;
	uint64_t watch_ns; /* when to open the watch */
	struct synod_watch *watch;
	atomic_bool has_ended;
	_Atomic enum claim_state state;
	atomic_uint references; /* the caller's, and that of a read in flight */
};

struct claim *
claim_new(struct synod *synod, const char *queue, const char *item, uint64_t token,
          uint64_t session)
{
	struct claim *claim = must_calloc(1, sizeof *claim);
	enum item_node node;
	struct slice number = {};

	*claim = (struct claim){.synod = synod,
	                        .token = token,
	                        .session = session,
	                        .watch_ns = monotonic_ns() + WATCH_AFTER_MS * NANOSECONDS_PER_MS,
	                        .references = 1};
	item_parse_name(path_name(slice_of(item)), &node, &number);
	for (node = ITEM_CLAIM; node < ITEM_NODES; node++) {
		item_path(&claim->paths[node], slice_of(queue), node, number);
		must(claim->paths[node].failed ? nullptr : claim);
	}
	return claim;
}

static void
unrefer(struct claim *claim)
{
	if (--claim->references > 0)
		return;
	for (enum item_node node = ITEM_CLAIM; node < ITEM_NODES; node++)
		buffer_fini(&claim->paths[node]);
	free(claim);
}

void
claim_free(struct claim *claim)
{
	synod_watch_close(claim->watch);
	unrefer(claim);
}

static const char *
path_of(const struct claim *claim, enum item_node node)
{
	return (const char *)claim->paths[node].bytes;
}

static bool
has_session(const struct claim *claim)
{
	return claim->session != 0 && synod_session_id(claim->synod) == claim->session;
}

/* After the end of the session, it may be another worker that has finished the item. */
static bool
shows_finished(const struct claim *claim, const struct synod_result *read)
{
	return read != nullptr && read->error == SYNOD_OK && read->then_taken && has_session(claim);
}

/* The transaction's conditions hold if the item is gone. */
static int
read_item(const struct claim *claim, struct synod_call call, struct synod_result **result)
{
	const struct synod_condition is_gone[] = {
		{.kind = SYNOD_IF_EXISTS, .path = path_of(claim, ITEM_DATA)},
		{.kind = SYNOD_IF_EXISTS, .path = path_of(claim, ITEM_NEW)}};
	const struct synod_transaction transaction = {.conditions = is_gone, .condition_count = 2};

	return synod_read_txn(claim->synod, &transaction,
	                      &(struct synod_read_options){.call = call}, result);
}

static void
on_read(void *context, const struct synod_result *result)
{
	struct claim *claim = context;

	claim->state = shows_finished(claim, result) ? CLAIM_FINISHED : CLAIM_LOST;
	signals_wake();
	unrefer(claim);
}

/* A claim's node does not change, so a change is its deletion.  A STATE without it says the same,
 * and a watch that has ended can no longer vouch for the claim. */
static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct claim *claim = context;
	bool has_ended = event->kind == SYNOD_EVENT_END;

	(void)watch;
	if (event->kind == SYNOD_EVENT_STATE)
		has_ended = event->node_count == 0 || event->nodes[0].stat.created != claim->token;
	for (size_t i = 0; i < event->change_count; i++)
		has_ended |= event->changes[i].kind == SYNOD_DELETED;
	if (!has_ended || atomic_exchange(&claim->has_ended, true))
		return;
	claim->references++;
	if (read_item(claim, (struct synod_call){.done = on_read, .context = claim}, nullptr) !=
	    SYNOD_OK)
		on_read(claim, &(struct synod_result){.error = SYNOD_CLOSED});
}

unsigned
claim_remaining_ms(struct claim *claim)
{
	unsigned remaining_ms = synod_session_remaining_ms(claim->synod);

	if (claim->state != CLAIM_HELD)
		return claim->state == CLAIM_FINISHED ? UINT_MAX : 0;
	if (claim->watch == nullptr && monotonic_ns() >= claim->watch_ns) {
		const struct synod_watch_options options = {
			.from = claim->token + 1, .on_event = on_event, .context = claim};

		synod_watch_open(claim->synod, path_of(claim, ITEM_CLAIM), &options, &claim->watch);
	}
	return has_session(claim) ? remaining_ms : 0;
}

bool
claim_is_finished(const struct claim *claim)
{
	struct synod_result *result = nullptr;
	bool is_finished;

	if (claim->state != CLAIM_HELD)
		return claim->state == CLAIM_FINISHED;
	read_item(claim, (struct synod_call){.timeout_ms = READ_MS}, &result);
	is_finished = shows_finished(claim, result);
	synod_result_free(result);
	return is_finished;
}
