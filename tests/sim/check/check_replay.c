/* A member serves no client from a state that it only replays: its permissions may be obsolete. */
#include "server/executor/internal.h"
#include "server/member/state.h"
#include "shared/base/error.h"
#include "tests/sim/oracle.h"
#include "tests/sim/run.h"

/* The linker substitutes the wrappers for the member's calls (rules.mk). */
__typeof__(paxos_step) real_paxos_step __asm__("__real_paxos_step");
__typeof__(paxos_step) wrap_paxos_step __asm__("__wrap_paxos_step");
__typeof__(respond_result) real_respond_result __asm__("__real_respond_result");
__typeof__(respond_result) wrap_respond_result __asm__("__wrap_respond_result");

void
wrap_paxos_step(struct paxos *paxos, const struct paxos_event *event, struct paxos_update *update)
{
	const struct host *host = run_world()->running;

	if (host != NULL && host->member != NULL) {
		struct check_replay *check = oracle_replay(host);

		check->has_led |= host->member->view.role == ROLE_LEADER;
		if (!check->has_led && check->heard_ms == 0 && event->type == EVENT_MESSAGE &&
		    event->message->type == MESSAGE_HEARTBEAT) {
			check->slot = event->message->chosen;
			check->heard_ms = event->now_ms;
		}
	}
	real_paxos_step(paxos, event, update);
}

static void
check_read(const struct host *host, const struct namespace *namespace,
           const struct pending *pending)
{
	const struct check_replay *check = oracle_replay(host);
	uint64_t applied = namespace_applied(namespace);

	if (pending->started_ms > check->heard_ms && applied < check->slot)
		world_fail(host->world, "replay",
		           "%s serves a client at slot %lu while it replays up to slot %lu",
		           host->name, (unsigned long)applied, (unsigned long)check->slot);
	else if (host->world->options.beyond == 0 &&
	         namespace_configuration(namespace)->version < check->version)
		world_fail(host->world, "replay",
		           "%s serves a client at slot %lu, before the membership with which it "
		           "started",
		           host->name, (unsigned long)applied);
}

void
wrap_respond_result(struct executor *executor, struct pending *pending, int error,
                    uint64_t revision, uint64_t stale_ms, struct slice result)
{
	bool shows_state = op_class(pending->op) == OP_CLASS_READ || pending->op == OP_WATCH ||
	                   pending->op == OP_BACKUP || pending->op == OP_SESSIONS;

	if (pending->client != NULL && shows_state &&
	    (error == SYNOD_OK || error == SYNOD_NOT_FOUND))
		check_read(run_world()->running, executor->namespace, pending);
	real_respond_result(executor, pending, error, revision, stale_ms, result);
}
