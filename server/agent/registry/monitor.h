/* Monitors: each runs one HTTP, TCP, gRPC or script check at its interval, and keeps its status. */
#ifndef SERVER_AGENT_REGISTRY_MONITOR_H
#define SERVER_AGENT_REGISTRY_MONITOR_H

#include "server/gateway/consul/definition/definition.h"
#include "server/health/probe.h"
#include "shared/base/deadlines.h"

struct monitor;

struct monitors {
	struct event_loop *loop;
	/* Called when a status is new, and at long intervals if only the output has changed. */
	void (*on_change)(struct monitor *monitor);
	struct prober *prober;
	struct ip_networks networks; /* the members' check_networks */
	struct address_rules rules;
	struct deadlines timers;
	uint64_t last_start_ms;
};

struct monitor {
	struct monitors *all; /* NULL: it has not been started */
	const struct consul_check *check;
	struct deadline timer;
	struct probe *probe;
	struct script *script;
	enum synod_health status; /* SYNOD_STARTING: the next result counts at once */
	unsigned successes, failures;
	char *output;
	bool has_new_output;
	uint64_t changed_ms; /* the last on_change() */
	uint64_t valid_ms;   /* until when the status is current; 0 before the first result */
};

/* Return false if no descriptor is available.  Stop all monitors before monitors_fini(). */
bool monitors_init(struct monitors *all, struct event_loop *loop,
                   void (*on_change)(struct monitor *monitor));
void monitors_fini(struct monitors *all);

/* Start the runs that are due.  Returns the latest time for the next call. */
uint64_t monitors_turn(struct monitors *all);

/* Return true if the agent runs CHECK.  The members handle the other kinds. */
bool monitor_can_run(const struct consul_check *check);

/* Start a zeroed MONITOR, unless it runs already.  CHECK gets its defaults, and must stay valid. */
void monitor_start(struct monitor *monitor, struct monitors *all, struct consul_check *check);
void monitor_stop(struct monitor *monitor);

/* Continue from the status that the members have STORED, unless there is a result already. */
void monitor_resume(struct monitor *monitor, enum synod_health stored);

/* Count the result of a run.  CONTEXT is the monitor. */
probe_done monitor_on_result;

/* Return false before the first result, and if the agent was paused for so long that a result is
 * overdue. */
bool monitor_is_current(const struct monitor *monitor);

#endif
