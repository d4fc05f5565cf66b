/*
 * The brake, judged by the commands and the changes alone.
 *
 * Of what an owner has whose time ran out, the children of services become suspect in
 * that revision, with nobody as their owner, and everything else goes in it: contenders,
 * locks' holders and plain ephemerals are never spared.  Nothing becomes suspect in any
 * other way.  A suspect is judged once, by the first collection after its owner's
 * timeout has passed once more: if more than the service's share of its children, and at
 * least three, are suspect, it stays for an hour, else it goes then and not before.  At
 * the end no suspect is left that was not judged, and the rows say the same.
 *
 * From feature level 3 on, the suspects of an earlier mass expiry are not counted.  It takes in
 * exactly those that were silent when it began, and ends an hour later or with the next one.  The
 * last one or two instances of a larger service stay too.
 *
 * From level 4 on that holds only for an explicit share.  Otherwise a suspect that was healthy
 * stays if no instance is healthy and three are silent.  It is due once another is healthy.  Any
 * suspect is due once another instance registers its address and port.  A record with a port is an
 * instance whatever the kind of its parent in /services.
 *
 * From level 8 on, a suspect with an operator's drain waits for another hour instead of going, and
 * goes with the write that ends that drain.  The next process at its address and port inherits it.
 *
 * From level 9 on, a service is marked as lost exactly if the last instance to leave it has
 * expired. It is then never collected.
 */
#include <stdlib.h>
#include <string.h>

#include "server/member/state.h"
#include "server/namespace/command.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/lost_service.h"
#include "tests/sim/workload/living_kv.h"
#include "tests/sim/workload/living_service.h"

/* A node, as the commands and the changes make it. */
struct known {
	char path[CHRONICLE_PATH];
	uint64_t path_hash;
	size_t parent_size; /* of the parent's path */
	uint64_t parent_hash;
	bool exists;
	unsigned kind;
	uint64_t percent; /* of a service */
	uint64_t owner, version, data_hash;
	uint64_t created, modified;
	uint64_t ended_ms, due_ms; /* of a suspect */
	bool is_held, is_due;
	bool is_waiting; /* it is held only for its drain */
	struct record_text record;
	bool is_explicit; /* a service's share */
	bool is_lost;     /* a service */
	uint64_t loss_ms; /* when a service of three or more last lost a suspect */
};

struct verdict {
	const struct known *service;
	bool is_certain;
	bool holds;
	bool has_event, replaces, takes_survivor;
	uint64_t began_ms;
};

#define VERDICTS_MAX 16

struct check_brake {
	struct living *living;
	struct known *nodes;
	size_t count, capacity;
	size_t next_command, next_change;
	uint64_t uptime_ms;
	/* The command that is looked at, and its changes. */
	const struct commanded *command;
	const struct chronicled *changes;
	size_t change_count;
	struct verdict verdicts[VERDICTS_MAX];
	size_t verdict_count;
	size_t found; /* suspects in the rows of a member */
};

struct check_brake *
check_brake_new(struct living *living)
{
	struct check_brake *check = check_calloc(1, sizeof *check);

	check->living = living;
	return check;
}

void
check_brake_free(struct check_brake *check)
{
	free(check->nodes);
	free(check);
}

static void
fail(struct check_brake *check, const char *why, const char *path)
{
	world_fail(check->living->world, "brake", "%s: %s at revision %lu, uptime %lu ms", path,
	           why, check->command ? (unsigned long)check->command->slot : 0,
	           (unsigned long)check->uptime_ms);
}

/* ---- nodes ---- */

static struct known *
find(struct check_brake *check, const char *path)
{
	uint64_t hash = chronicle_hash(path, strlen(path));

	for (size_t i = 0; i < check->count; i++)
		if (check->nodes[i].exists && check->nodes[i].path_hash == hash &&
		    strcmp(check->nodes[i].path, path) == 0)
			return &check->nodes[i];
	return NULL;
}

static struct known *
add(struct check_brake *check, const char *path)
{
	struct known *node = NULL;

	for (size_t i = 0; i < check->count && !node; i++)
		if (!check->nodes[i].exists)
			node = &check->nodes[i];
	if (!node) {
		LIVING_GROW(check->nodes, check->count, check->capacity);
		node = &check->nodes[check->count++];
	}
	memset(node, 0, sizeof *node);
	memcpy(node->path, path, strlen(path) + 1);
	node->path_hash = chronicle_hash(path, strlen(path));
	node->parent_size = (size_t)(strrchr(path, '/') - path);
	node->parent_hash = chronicle_hash(path, node->parent_size);
	node->exists = true;
	return node;
}

static bool
is_child(const struct known *node, const struct known *parent)
{
	return node->exists && node->parent_hash == parent->path_hash &&
	       strlen(parent->path) == node->parent_size &&
	       memcmp(node->path, parent->path, node->parent_size) == 0;
}

static bool
is_service(const struct check_brake *check, const struct known *node)
{
	return node->kind == SYNOD_SERVICE ||
	       (check->command->level >= 4 && node->parent_size + 1 == strlen(CHRONICLE_SERVICES) &&
	        strncmp(node->path, CHRONICLE_SERVICES, strlen(CHRONICLE_SERVICES)) == 0);
}

/* The service whose instance NODE is or was; NULL: its parent is none. */
static const struct known *
service_of(const struct check_brake *check, const struct known *node)
{
	for (size_t i = 0; i < check->count; i++)
		if (check->nodes[i].exists && is_child(node, &check->nodes[i]) &&
		    is_service(check, &check->nodes[i]))
			return &check->nodes[i];
	return NULL;
}

static bool
is_instance(const struct check_brake *check, const struct known *node)
{
	const struct known *service = service_of(check, node);

	return (node->kind == SYNOD_EPHEMERAL || node->kind == SYNOD_LEASED) && service != NULL &&
	       (service->kind == SYNOD_SERVICE || node->record.port != 0);
}

static const struct chronicled *
change_of(const struct check_brake *check, const struct known *node)
{
	for (size_t i = 0; i < check->change_count; i++)
		if (strcmp(check->changes[i].path, node->path) == 0)
			return &check->changes[i];
	return NULL;
}

static bool
goes(const struct check_brake *check, const struct known *node)
{
	const struct chronicled *change = change_of(check, node);

	return change && change->kind == SYNOD_DELETED && change->cause == SYNOD_CAUSE_EXPIRED;
}

/* ---- owners whose time has run out ---- */

static void
check_expiry(struct check_brake *check)
{
	bool is_effective = check->command->error == SYNOD_OK;

	for (size_t i = 0; i < check->count; i++) {
		const struct known *node = &check->nodes[i];
		const struct chronicled *change;

		if (!node->exists || node->owner != check->command->session)
			continue;
		change = change_of(check, node);
		if (!is_effective && change)
			fail(check, "an expiry that was refused had an effect", node->path);
		if (!is_effective)
			continue;
		if (!is_instance(check, node))
			check->living->world->statistics.brake_plain++;
		else if (!change || !chronicled_is_suspicion(change))
			fail(check, "an instance whose owner expired is not suspect", node->path);
		if (!is_instance(check, node) && !goes(check, node))
			fail(check, "not gone with its owner, though it is no instance",
			     node->path);
	}
}

static void
check_suspicion(struct check_brake *check, const struct chronicled *change,
                const struct known *node)
{
	if (check->command->type != COMMAND_EXPIRE || !node || !is_instance(check, node) ||
	    node->owner != check->command->session)
		fail(check, "suspect without reason", change->path);
	else if (change->owner != 0 || change->previous_owner != node->owner)
		fail(check, "a suspect of the wrong owner", change->path);
	else if (change->version != node->version || change->data_hash != node->data_hash)
		fail(check, "a suspect with other data", change->path);
}

/* ---- judgement ---- */

static bool
is_still_held(const struct check_brake *check, const struct known *node,
              const struct known *service)
{
	return is_child(node, service) && node->kind == SYNOD_SUSPECT && node->is_held &&
	       !node->is_waiting && node->due_ms > check->uptime_ms;
}

static bool
was_silent(const struct verdict *verdict, const struct known *node)
{
	return verdict->has_event &&
	       node->ended_ms <= verdict->began_ms + (node->due_ms - node->ended_ms);
}

/* Find the newest mass expiry, and return the lowest revision of a held suspect. */
static uint64_t
find_event(const struct check_brake *check, struct verdict *verdict)
{
	uint64_t first = UINT64_MAX;

	for (const struct known *node = check->nodes; node < check->nodes + check->count; node++) {
		if (!is_still_held(check, node, verdict->service))
			continue;
		verdict->has_event = verdict->service->percent < 100;
		if (node->due_ms - BRAKE_MS > verdict->began_ms)
			verdict->began_ms = node->due_ms - BRAKE_MS;
		if (node->modified < first)
			first = node->modified;
	}
	return first;
}

/* Do the COUNT last instances stay?  GRACE_MS is that of one of them. */
static bool
keeps_last(const struct check_brake *check, const struct verdict *verdict, uint64_t count,
           uint64_t grace_ms)
{
	const struct known *service = verdict->service;
	uint64_t limit_ms = count == 1 && grace_ms < SUSPECT_MAX_MS ? 3 * grace_ms : BRAKE_MS;

	return check->command->level >= 3 && service->percent < 100 &&
	       (verdict->has_event ||
	        (service->loss_ms != 0 && check->uptime_ms <= service->loss_ms + limit_ms));
}

static bool
follows_outages(const struct check_brake *check, const struct known *service)
{
	return service != NULL && check->command->level >= 4 && !service->is_explicit;
}

static bool
is_healthy(const struct known *node)
{
	return node->kind != SYNOD_SUSPECT && node->record.health <= SYNOD_WARNING &&
	       (node->record.address[0] != '\0' ||
	        strncmp(node->path, CHRONICLE_SERVICES, strlen(CHRONICLE_SERVICES)) != 0);
}

static struct verdict
outage_verdict_on(const struct check_brake *check, const struct known *service)
{
	unsigned healthy = 0, gone = 0, silent = 0;

	for (const struct known *node = check->nodes; node < check->nodes + check->count; node++) {
		if (!is_child(node, service))
			continue;
		healthy += is_healthy(node);
		gone += is_healthy(node) && goes(check, node);
		silent += node->kind == SYNOD_SUSPECT && node->record.health <= SYNOD_WARNING &&
		          (!node->is_held || node->due_ms > check->uptime_ms);
	}
	return (struct verdict){.service = service,
	                        .is_certain = silent < 3 || healthy == 0 || healthy > gone,
	                        .holds = silent >= 3 && healthy == 0};
}

/* How many went before the first suspect came to be judged is not known, so both are tried: all
 * that went, and none. */
static struct verdict
verdict_on(const struct check_brake *check, const struct known *service)
{
	uint64_t children = 0, suspects = 0, gone = 0, grace_ms = 0;
	struct verdict verdict = {.service = service, .replaces = !service->is_explicit};
	uint64_t first_held = find_event(check, &verdict);
	bool most, least;

	for (size_t i = 0; i < check->count; i++) {
		const struct known *node = &check->nodes[i];

		if (!is_child(node, service))
			continue;
		if (check->command->level >= 3 && node->kind == SYNOD_SUSPECT) {
			if (node->is_held || was_silent(&verdict, node))
				continue;
			verdict.replaces |= node->created > first_held;
			grace_ms = node->due_ms - node->ended_ms;
		}
		children++;
		if (node->kind == SYNOD_SUSPECT)
			suspects++;
		else
			gone += goes(check, node);
	}
	least = suspects >= 3 && suspects * 100 > service->percent * children;
	most = suspects >= 3 && suspects * 100 > service->percent * (children - gone);
	if (keeps_last(check, &verdict, suspects, grace_ms)) {
		least |= suspects == children;
		most |= suspects == children - gone;
	}
	verdict.takes_survivor = verdict.has_event && suspects == 1;
	verdict.is_certain = least == most;
	verdict.holds = least;
	return verdict;
}

static struct verdict *
verdict_of(struct check_brake *check, const struct known *service)
{
	for (size_t i = 0; i < check->verdict_count; i++)
		if (check->verdicts[i].service == service)
			return &check->verdicts[i];
	CHECK(check->verdict_count < VERDICTS_MAX);
	check->verdicts[check->verdict_count] = follows_outages(check, service)
	                                                ? outage_verdict_on(check, service)
	                                                : verdict_on(check, service);
	return &check->verdicts[check->verdict_count++];
}

static void
begin_event(struct check_brake *check, struct verdict *verdict)
{
	for (size_t i = 0; verdict->replaces && i < check->count; i++)
		if (is_still_held(check, &check->nodes[i], verdict->service))
			check->nodes[i].due_ms = check->uptime_ms;
	verdict->has_event = true;
	verdict->began_ms = check->uptime_ms;
}

/* Suspects that were judged earlier in this collection have gone already. */
static void
note_loss(struct check_brake *check, const struct known *service)
{
	unsigned children = 0;

	for (const struct known *node = check->nodes; node < check->nodes + check->count; node++)
		children += is_child(node, service) && (node->is_due || !goes(check, node));
	if (children >= 3)
		find(check, service->path)->loss_ms = check->uptime_ms;
}

static bool
is_drained(const struct check_brake *check, const struct known *node)
{
	return check->command->level >= 8 && node->record.is_drained;
}

static void
judge(struct check_brake *check, struct known *node)
{
	struct statistics *statistics = &check->living->world->statistics;
	const struct known *service = service_of(check, node);
	struct verdict *verdict = service ? verdict_of(check, service) : NULL;
	bool has_outages = follows_outages(check, service);
	uint64_t last_ms = (has_outages ? check->uptime_ms : node->ended_ms) + BRAKE_MS;
	bool has_events = verdict && check->command->level >= 3 && !has_outages;
	bool may_stay = !node->is_held && (!has_outages || node->record.health <= SYNOD_WARNING);
	bool joins = has_events && was_silent(verdict, node);
	bool stays;

	if (verdict && !verdict->is_certain && !joins && may_stay) {
		verdict->is_certain = true;
		verdict->holds = !goes(check, node);
	}
	stays = verdict && may_stay && (joins || verdict->holds) && last_ms > check->uptime_ms;
	if (stays && has_events && !joins && !verdict->takes_survivor)
		begin_event(check, verdict);
	if (!stays && has_events && !node->is_held)
		note_loss(check, service);
	if (!stays && !node->is_waiting && is_drained(check, node)) {
		if (goes(check, node))
			fail(check, "an operator's drain went with its suspect", node->path);
		node->is_held = node->is_waiting = true;
		node->due_ms = check->uptime_ms + DRAINED_SUSPECT_MS;
		return;
	}
	if (stays && goes(check, node))
		fail(check, "a suspect went though the brake holds", node->path);
	if (!stays && !goes(check, node))
		fail(check, "a suspect that was due stayed though the brake does not hold",
		     node->path);
	statistics->suspects_held += stays;
	statistics->suspects_gone += !stays;
	if (stays) {
		node->is_held = true;
		node->due_ms = has_events ? verdict->began_ms + BRAKE_MS : last_ms;
	}
}

static struct known *
first_due(const struct check_brake *check)
{
	struct known *first = NULL;

	for (size_t i = 0; i < check->count; i++) {
		struct known *node = &check->nodes[i];

		if (node->is_due &&
		    (!first || node->due_ms < first->due_ms ||
		     (node->due_ms == first->due_ms && strcmp(node->path, first->path) < 0)))
			first = node;
	}
	return first;
}

static void
check_collection(struct check_brake *check)
{
	check->verdict_count = 0;
	for (size_t i = 0; i < check->count; i++) {
		struct known *node = &check->nodes[i];

		if (!node->exists || node->kind != SYNOD_SUSPECT)
			continue;
		if (node->due_ms <= check->uptime_ms)
			node->is_due = true;
		else if (goes(check, node))
			fail(check,
			     node->is_held ? "a suspect was judged again"
			                   : "a suspect went before its time",
			     node->path);
	}
	for (struct known *node; (node = first_due(check)) != NULL; node->is_due = false)
		judge(check, node);
}

/* ---- what changes make of nodes ---- */

static bool
is_asked_for(const struct commanded *command, const char *path)
{
	size_t size = strlen(command->path);

	return command->is_prefix ? strncmp(path, command->path, size) == 0
	                          : strcmp(path, command->path) == 0;
}

static void
set_kind(struct known *node, const struct commanded *command, uint64_t owner, bool is_new)
{
	bool is_named = is_asked_for(command, node->path);

	if (command->op == OP_ACQUIRE) {
		if (is_new)
			node->kind = owner != 0 ? SYNOD_CONTENDER
			             : is_named ? SYNOD_LOCK
			                        : SYNOD_PERSISTENT;
	} else if (command->op == OP_REGISTER && !is_named) {
		bool is_service =
			strncmp(node->path, CHRONICLE_SERVICES, strlen(CHRONICLE_SERVICES)) == 0;

		node->kind = is_service   ? SYNOD_SERVICE
		             : owner != 0 ? SYNOD_LEASED
		                          : SYNOD_PERSISTENT;
		node->percent = BRAKE_PERCENT;
	} else if (is_named) {
		if (!is_new && command->kind == SYNOD_PERSISTENT)
			return;
		node->kind = command->kind;
		node->loss_ms = 0;
		node->percent = command->brake_percent ? command->brake_percent : BRAKE_PERCENT;
		node->is_explicit = command->level >= 3 ? command->brake_percent != 0
		                                        : node->percent != BRAKE_PERCENT;
	} else if (strncmp(node->path, "/idempotency/", strlen("/idempotency/")) == 0 ||
	           strstr(node->path, "/" KV_DELAY) != NULL || command->op == OP_NACK) {
		node->kind = SYNOD_TTL;
	} else if (is_new && owner != 0 && command->op == OP_KV_WRITE) {
		node->kind = SYNOD_LEASED;
	} else if (command->op == OP_TXN && command->kind == SYNOD_SERVICE && owner != 0) {
		node->kind = SYNOD_EPHEMERAL; /* the record of a registration */
		node->loss_ms = 0;
	} else if (owner != 0 && node->owner == 0) {
		node->kind = SYNOD_EPHEMERAL; /* in a transaction */
	}
}

static uint64_t
timeout_of(const struct check_brake *check, uint64_t owner)
{
	const struct commanded *command = chronicle_command(check->living->chronicle, owner);

	CHECK(command != NULL && command->opened == owner);
	return command->timeout_ms;
}

static void
become_suspect(struct check_brake *check, struct known *node, uint64_t owner)
{
	uint64_t timeout_ms = timeout_of(check, owner);

	node->kind = SYNOD_SUSPECT;
	node->is_held = node->is_waiting = false;
	node->ended_ms = check->uptime_ms;
	node->due_ms =
		check->uptime_ms + (timeout_ms < SUSPECT_MAX_MS ? timeout_ms : SUSPECT_MAX_MS);
}

static void
drop(const struct check_brake *check, struct known *node)
{
	if (node->is_waiting)
		return;
	node->is_held = true;
	node->due_ms = check->uptime_ms;
}

static bool
has_endpoint(const struct known *node, const struct record_text *record)
{
	return node->record.port == record->port &&
	       strcmp(node->record.address, record->address) == 0;
}

static void
take_record(struct check_brake *check, struct known *node, const char *data)
{
	struct record_text record = record_text_read(data);
	bool is_anew = record.port != 0 && !has_endpoint(node, &record);

	node->record = record;
	if (!is_anew || node->kind == SYNOD_SUSPECT)
		return;
	for (struct known *other = check->nodes; other < check->nodes + check->count; other++)
		if (other->exists && other->kind == SYNOD_SUSPECT && has_endpoint(other, &record) &&
		    follows_outages(check, service_of(check, other)))
			drop(check, other);
}

/* Whatever the command was, no suspect is kept beside a healthy instance afterwards. */
static void
end_outages(struct check_brake *check)
{
	for (struct known *node = check->nodes; node < check->nodes + check->count; node++) {
		bool is_kept = node->exists && node->kind == SYNOD_SUSPECT && node->is_held &&
		               node->due_ms > check->uptime_ms;
		const struct known *service = is_kept ? service_of(check, node) : NULL;

		for (size_t i = 0; follows_outages(check, service) && i < check->count; i++)
			if (is_child(&check->nodes[i], service) && is_healthy(&check->nodes[i]))
				drop(check, node);
	}
}

/* A new leader makes suspects wait for the instances whose timeouts it has restarted. */
static void
prolong_grace(struct check_brake *check)
{
	for (struct known *node = check->nodes; node < check->nodes + check->count; node++) {
		bool is_waiting = node->exists && node->kind == SYNOD_SUSPECT && !node->is_held;
		const struct known *service = is_waiting ? service_of(check, node) : NULL;
		uint64_t grace_ms = node->due_ms - node->ended_ms;
		unsigned children = 0, healthy = 0;

		for (size_t i = 0; follows_outages(check, service) && i < check->count; i++) {
			children += is_child(&check->nodes[i], service);
			healthy +=
				is_child(&check->nodes[i], service) && is_healthy(&check->nodes[i]);
		}
		if (children >= 3 && healthy > 0) {
			node->ended_ms = check->uptime_ms + grace_ms;
			node->due_ms = node->ended_ms + grace_ms;
		}
	}
}

static bool
is_deleted_later(const struct check_brake *check, const struct chronicled *change)
{
	const struct chronicled *later = change;

	while (++later < check->changes + check->change_count)
		if (later->kind == SYNOD_DELETED && strcmp(later->path, change->path) == 0)
			return true;
	return false;
}

/* CHANGE writes NODE, which has an operator's drain. */
static void
check_drain(struct check_brake *check, const struct chronicled *change, const struct known *node)
{
	struct record_text record = record_text_read(change->data);

	if (change->owner == 0 && node->kind == SYNOD_SUSPECT && !record.is_drained &&
	    !is_deleted_later(check, change))
		fail(check, "a suspect has outlasted its drain", node->path);
	/* No operator ends a drain of SHARED_PATH.  Its owner does if it deregisters: it may miss
	 * the drain while it is leaving, or register again before its record is deleted. */
	if (strcmp(node->path, SHARED_PATH) == 0 && record.health != SYNOD_DRAINING &&
	    (change->owner != node->owner ||
	     (check->command->op == OP_SET && strstr(change->data, "leaving") == NULL)))
		fail(check, "a process has ended an operator's drain", node->path);
}

static void
take_deletion(struct check_brake *check, const struct chronicled *change, struct known *node)
{
	const struct known *service = service_of(check, node);
	bool has_expired = change->cause == SYNOD_CAUSE_EXPIRED;

	if (node->is_lost && has_expired)
		fail(check, "a lost service was collected", node->path);
	if (check->command->level >= 9 && service != NULL &&
	    strncmp(service->path, CHRONICLE_SERVICES, strlen(CHRONICLE_SERVICES)) == 0 &&
	    (service->kind == SYNOD_SERVICE || node->record.port != 0))
		find(check, service->path)->is_lost = has_expired;
	node->exists = false;
}

static void
take_change(struct check_brake *check, const struct chronicled *change)
{
	struct known *node = find(check, change->path);
	bool was_suspect = node && node->kind == SYNOD_SUSPECT;
	bool is_new;

	if (chronicled_is_suspicion(change))
		check_suspicion(check, change, node);
	if (check->living->world->has_failed)
		return;
	if (change->kind == SYNOD_DELETED) {
		if (node)
			take_deletion(check, change, node);
		return;
	}
	is_new = node == NULL;
	if (!is_new && is_drained(check, node))
		check_drain(check, change, node);
	if (is_new)
		node = add(check, change->path);
	if (chronicled_is_suspicion(change))
		become_suspect(check, node, change->previous_owner);
	else
		set_kind(node, check->command, change->owner, is_new);
	if (was_suspect && node->kind != SYNOD_SUSPECT)
		check->living->world->statistics.suspects_back++;
	if (node->kind == SYNOD_SUSPECT && change->owner != 0)
		fail(check, "a suspect has an owner", change->path);
	node->created = is_new ? change->revision : node->created;
	node->modified = change->revision;
	node->owner = change->owner;
	node->version = change->version;
	node->data_hash = change->data_hash;
	take_record(check, node, change->data);
}

/* ---- command by command ---- */

static void
check_causes(struct check_brake *check)
{
	unsigned type = check->command->type;

	for (size_t i = 0; i < check->change_count; i++) {
		const struct known *node;

		if (check->changes[i].cause != SYNOD_CAUSE_EXPIRED || type == COMMAND_EXPIRE ||
		    type == COMMAND_COLLECT)
			continue;
		node = find(check, check->changes[i].path);
		if (node == NULL || node->kind != SYNOD_SUSPECT || !is_drained(check, node))
			fail(check, "expired, and nobody's time ran out", check->changes[i].path);
	}
}

static void
take_command(struct check_brake *check, const struct commanded *command)
{
	const struct chronicle *chronicle = check->living->chronicle;
	size_t *at = &check->next_change;

	if (command->follows_start && command > chronicle->commands) {
		check->command = command - 1;
		prolong_grace(check);
	}
	check->command = command;
	if (command->uptime_ms > check->uptime_ms)
		check->uptime_ms = command->uptime_ms;
	while (*at < chronicle->count && chronicle->changes[*at].revision < command->revision)
		++*at;
	check->changes = &chronicle->changes[*at];
	while (*at < chronicle->count && chronicle->changes[*at].revision == command->revision)
		++*at;
	check->change_count = (size_t)(&chronicle->changes[*at] - check->changes);
	check_causes(check);
	if (command->type == COMMAND_EXPIRE)
		check_expiry(check);
	else if (command->type == COMMAND_COLLECT)
		check_collection(check);
	for (size_t i = 0; i < check->change_count && !check->living->world->has_failed; i++)
		take_change(check, &check->changes[i]);
	end_outages(check);
	check->changes = NULL; /* the array may move */
	check->change_count = 0;
}

void
check_brake_follow(struct check_brake *check)
{
	const struct chronicle *chronicle = check->living->chronicle;

	while (!chronicle->has_gap && !check->living->world->has_failed &&
	       check->next_command < chronicle->command_count &&
	       chronicle->commands[check->next_command].slot <= chronicle->complete_slot)
		take_command(check, &chronicle->commands[check->next_command++]);
	check->command = NULL;
}

const char *
check_brake_unjudged(const struct check_brake *check)
{
	if (check->living->chronicle->has_gap)
		return NULL;
	for (size_t i = 0; i < check->count; i++)
		if (check->nodes[i].exists && check->nodes[i].kind == SYNOD_SUSPECT &&
		    !check->nodes[i].is_held)
			return check->nodes[i].path;
	return NULL;
}

bool
check_brake_is_held(struct check_brake *check, const char *path)
{
	const struct known *node = find(check, path);

	return node && node->kind == SYNOD_SUSPECT && node->is_held;
}

uint64_t
check_brake_share(struct check_brake *check, const char *path)
{
	const struct known *node = find(check, path);

	return node && node->kind == SYNOD_SERVICE ? node->percent : BRAKE_PERCENT;
}

/* ---- the rows ---- */

/* A node with contenders is a lock; without them, a lock with data or an ACL is persistent.  The
 * changes do not show these conversions, which only the workload of keys causes. */
static bool
is_converted(const struct known *node, const struct node_stat *stat)
{
	if (strncmp(node->path, KEYS_ROOT, strlen(KEYS_ROOT)) != 0 &&
	    strncmp(node->path, KEPT_ROOT, strlen(KEPT_ROOT)) != 0)
		return false;
	if (node->kind == SYNOD_PERSISTENT)
		return stat->kind == NODE_LOCK && stat->children > 0;
	return node->kind == SYNOD_LOCK && stat->kind == NODE_PERSISTENT && stat->children == 0 &&
	       stat->version + stat->access_version > 0;
}

static bool
check_row(void *context, const struct state_item *item)
{
	struct check_brake *check = context;
	char path[CHRONICLE_PATH];
	const struct known *node;

	if (item->path.size >= sizeof path)
		return true;
	memcpy(path, item->path.bytes, item->path.size);
	path[item->path.size] = '\0';
	node = find(check, path);
	if (!node)
		return true; /* what was there from the beginning; the others see to the rest */
	if (item->stat.kind != node->kind && !is_converted(node, &item->stat))
		world_fail(check->living->world, "brake", "%s: a row of kind %d, and not %d", path,
		           (int)item->stat.kind, (int)node->kind);
	else if (node->kind == SYNOD_SERVICE && item->stat.mode != node->percent)
		fail(check, "a service with another share", path);
	else if (node->kind == SYNOD_SERVICE && node->is_lost != (item->stat.token == SERVICE_LOST))
		fail(check,
		     node->is_lost ? "a lost service has no mark" : "a service is marked as lost",
		     path);
	else if (node->kind == SYNOD_SUSPECT && item->stat.expires_ms != node->due_ms)
		fail(check, "a suspect is due at another time", path);
	check->found++;
	return !check->living->world->has_failed;
}

static void
check_rows(struct check_brake *check, struct host *host)
{
	struct namespace *namespace =
		(struct namespace *)executor_namespace(host->member->executor);
	size_t count = 0;
	int error;

	if (!namespace || namespace_revision(namespace) != check->living->chronicle->revision)
		return;
	for (size_t i = 0; i < check->count; i++)
		count += check->nodes[i].exists;
	check->found = 0;
	host->world->running = host;
	error = namespace_each_node(namespace, slice_of("/"), WATCH_SUBTREE, check_row, check);
	host->world->running = NULL;
	if (error == SYNOD_OK && check->found != count)
		fail(check, "rows are missing", host->name);
}

void
check_brake_at_end(struct check_brake *check)
{
	struct world *world = check->living->world;

	check_brake_follow(check);
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (host->is_up && !host->is_wiped && !world->has_failed)
			check_rows(check, host);
	}
}
