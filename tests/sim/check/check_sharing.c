/*
 * Shared registrations.  When all is quiet, a live worker owns the record if there is one, the
 * record has the best health that the rules allow, and a drain has reached every worker.  A standby
 * that could see an operator's removal has ended.  Each deletion shows whether it was one.
 */
#include "client/discovery/register/shell.h"
#include "shared/protocol/level.h"
#include "shared/protocol/path.h"
#include "tests/sim/workload/living.h"

static struct sharing
sharing_of(const struct replayed *node)
{
	return sharing_read(slice_of(node->data != NULL ? node->data : ""));
}

/* Whether a watch has begun is not visible through the public interface. */
static void
note_removal(struct living_client *client, const struct chronicled *change)
{
	struct sharer *sharer = &client->services.sharer;
	const struct synod_service *service = sharer->handle;
	uint64_t revision;

	if (service == NULL || service->machine.state != REGISTRATION_STANDBY ||
	    service->machine.watch.has_ended ||
	    registration_has_session(&service->machine, change->owner))
		return;
	revision = synod_watch_revision(service->watch);
	if (revision != 0 && revision < change->revision && sharer->removed_after == 0) {
		sharer->removed_after = revision;
		client->living->world->statistics.sharers_removed++;
	}
}

void
check_sharing_change(struct living *living, const struct chronicled *change,
                     const struct replayed *before)
{
	if (change->kind != SYNOD_DELETED || change->cause != SYNOD_CAUSE_REQUEST ||
	    change->owner == 0 || before == NULL || sharing_of(before).is_leaving)
		return;
	for (unsigned i = 0; i < living->world->options.living; i++)
		note_removal(&living->clients[i], change);
}

static const char *
fault_of_deletion(struct living *living, const struct chronicled *change,
                  const struct replayed *before, const struct commanded *command)
{
	if (change->cause == SYNOD_CAUSE_CLOSED && command->op == OP_DELETE)
		return command->session != change->owner ? "a removal has the cause CLOSED" : NULL;
	if (change->cause == SYNOD_CAUSE_CLOSED)
		return !owner_was_asked_for(living, change->owner, SYNOD_CAUSE_CLOSED)
		               ? "nobody has closed its owner"
		               : NULL;
	if (change->cause != SYNOD_CAUSE_REQUEST || strcmp(change->path, SHARED_PATH) != 0 ||
	    !level_has((unsigned)command->level, RULE_DEREGISTRATION_CAUSE))
		return NULL;
	if (sharing_of(before).is_leaving &&
	    (living->world->options.cut_nodes == 0 ||
	     level_has((unsigned)command->level, RULE_TOMBSTONES_END_HANDOVERS)))
		return "a removal looks like a deregistration";
	return living->services.removal_count-- == 0 ? "a deregistration looks like a removal"
	                                             : NULL;
}

void
check_sharing_deletion(struct living *living, const struct chronicled *change,
                       const struct replayed *before)
{
	const struct commanded *command =
		chronicle_command_up_to(living->chronicle, change->revision);
	const char *fault;

	if (change->kind != SYNOD_DELETED || change->owner == 0 || before == NULL ||
	    command == NULL || command->revision != change->revision)
		return;
	fault = fault_of_deletion(living, change, before, command);
	if (fault != NULL)
		world_fail(living->world, "service", "%s at revision %lu: %s", change->path,
		           (unsigned long)change->revision, fault);
}

/* A drained worker ends when a new one ends the drain. */
static bool
is_live(const struct sharer *sharer)
{
	const struct synod_service *service = sharer->handle;

	return service != NULL && service->machine.current.status != SYNOD_SERVICE_REMOVED &&
	       !(service->machine.record.is_drained &&
	         service->machine.state == REGISTRATION_ENDED);
}

static const char *
fault_of(const struct living_client *client, const struct replayed *node)
{
	const struct sharer *sharer = &client->services.sharer;
	enum synod_health health = synod_service_health(sharer->handle);
	int written = record_text_read(node != NULL ? node->data : NULL).health;

	if (sharer->removed_after != 0 &&
	    sharer->removed_after >= client->living->chronicle->kept_from)
		return "a standby has outlasted the removal of the shared instance";
	if (node == NULL || node->is_suspect)
		return "the shared instance is not registered although a worker lives";
	if (synod_service_status(sharer->handle) == SYNOD_SERVICE_PENDING)
		return "a worker of the shared instance is still pending";
	if (written == SYNOD_DRAINING && health != SYNOD_DRAINING && !sharing_of(node).is_own_drain)
		return "a drain of the shared instance has not reached a worker";
	if (written > SYNOD_WARNING && health <= SYNOD_WARNING && sharing_of(node).is_expected)
		return "the shared instance is unusable although a worker is healthy";
	return NULL;
}

bool
check_sharing_is_kept(struct living *living, const char **why)
{
	const struct replayed *node = replay_find(&living->services.now, SHARED_PATH);
	bool is_owned = false;

	for (unsigned i = 0; i < living->world->options.living; i++) {
		const struct living_client *client = &living->clients[i];
		const char *fault;

		if (!is_live(&client->services.sharer))
			continue;
		fault = fault_of(client, node);
		if (fault != NULL) {
			*why = fault;
			return false;
		}
		is_owned |= node->owner == synod_session_id(client->host->handle);
	}
	if (node == NULL || is_owned ||
	    (node->is_suspect && check_brake_is_held(living->brake, SHARED_PATH)))
		return true;
	*why = "no live worker owns the record of the shared instance";
	return false;
}
