/* The counters of the ZooKeeper port, for /metrics. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/member/state.h"
#include "server/member/zookeeper/listener.h"
#include "shared/zookeeper/wire.h"

static void
add_metadata(struct buffer *text, const char *name, const char *help)
{
	char line[300];

	snprintf(line, sizeof line, "# TYPE %s counter\n# HELP %s %s\n", name, name, help);
	buffer_append(text, line, strlen(line));
}

static void
add_sample(struct buffer *text, const char *name, const char *label, const char *value,
           uint64_t count)
{
	char line[200];

	snprintf(line, sizeof line, "%s_total{%s=\"%s\"} %" PRIu64 "\n", name, label, value, count);
	buffer_append(text, line, strlen(line));
}

/* Operations that have never been requested are omitted. */
static void
add_requests(struct buffer *text, const struct zookeeper_statistics *statistics)
{
	static const char name[] = "synod_zookeeper_requests";

	add_metadata(text, name, "Number of requests of ZooKeeper clients, by operation.");
	for (int opcode = ZK_OP_CLOSE_SESSION; opcode <= ZK_OP_WHO_AM_I; opcode++) {
		uint64_t count = statistics->requests[zookeeper_opcode_index(opcode)];

		if (count > 0 && zk_opcode_name(opcode) != NULL)
			add_sample(text, name, "operation", zk_opcode_name(opcode), count);
	}
}

static void
add_closes(struct buffer *text, const struct zookeeper_statistics *statistics)
{
	static const char name[] = "synod_zookeeper_closes";

	add_metadata(text, name,
	             "Number of ZooKeeper connections that the member closed, by cause.");
	for (unsigned cause = 0; cause < ZOOKEEPER_CLOSE_CAUSES; cause++)
		add_sample(text, name, "cause", zookeeper_close_cause_name(cause),
		           statistics->closes[cause]);
}

void
member_zookeeper_metrics(const struct member *member, struct buffer *text)
{
	struct zookeeper_statistics statistics;

	if (member->zookeeper == NULL)
		return;
	zookeeper_filter_statistics(member->zookeeper->filter, &statistics);
	add_requests(text, &statistics);
	add_closes(text, &statistics);
}
