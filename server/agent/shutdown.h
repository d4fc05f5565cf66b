/* Tells the members that this host is going down, so that its instances turn critical. */
#ifndef SERVER_AGENT_SHUTDOWN_H
#define SERVER_AGENT_SHUTDOWN_H

#include "server/agent/forward/call.h"
#include "server/agent/forward/channel.h"

/* Set the first field, and zero the rest. */
struct shutdown_notice {
	struct agent *agent;
	struct wakeup wakeup;
	struct call *call;
	unsigned attempts;
	bool is_done;
};

/* Send the notice, until a member has applied it. */
void shutdown_notice_send(struct shutdown_notice *notice);
/* Stop trying, and log a failure. */
void shutdown_notice_end(struct shutdown_notice *notice);

#endif
