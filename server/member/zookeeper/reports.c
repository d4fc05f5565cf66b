/* Writes the responses to ZooKeeper's four-letter commands. */
#include "server/member/zookeeper/reports.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <time.h>

#include "server/base/log.h"
#include "server/base/resources.h"
#include "server/member/peers.h"
#include "server/member/state.h"
#include "server/member/zookeeper/listener.h"
#include "shared/zookeeper/wire.h"

/* Clients choose features by this part of the version. */
#define PROTOCOL_RELEASE "3.8.0"

#define LINE_SIZE        8192

__attribute__((format(printf, 2, 3))) static void
put(struct zookeeper_report *report, const char *format, ...)
{
	char line[LINE_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	buffer_append(&report->text, line, strlen(line));
}

/* ---- the member ---- */

/* Parsers accept only letters, digits, '.' and '-' in the version, and require a date.  Builds are
 * reproducible, so the date is that of the program's file. */
static void
add_version(struct zookeeper_report *report, const char *label)
{
	char software[sizeof report->member->software], date[32];
	struct stat program;
	time_t built = stat("/proc/self/exe", &program) == 0 ? program.st_mtime : 0;
	struct tm utc;

	memcpy(software, report->member->software, sizeof software);
	for (char *c = software; *c != '\0'; c++)
		if (!isalnum((unsigned char)*c) && *c != '.')
			*c = '-';
	gmtime_r(&built, &utc);
	strftime(date, sizeof date, "%m/%d/%Y %H:%M GMT", &utc);
	put(report, "%s" PROTOCOL_RELEASE "-%s, built on %s\n", label, software, date);
}

static const char *
mode_of(const struct member *member)
{
	if (member->view.is_learner)
		return "observer";
	if (member->identity.member_count == 1)
		return "standalone";
	return member->view.role == ROLE_LEADER ? "leader" : "follower";
}

static struct zookeeper_traffic
traffic_of(const struct member *member)
{
	struct zookeeper_statistics statistics;

	zookeeper_filter_statistics(member->zookeeper->filter, &statistics);
	return statistics.traffic;
}

static double
average_latency_ms(const struct zookeeper_traffic *traffic)
{
	return traffic->responses > 0
	               ? (double)traffic->latency_total_ms / (double)traffic->responses
	               : 0;
}

/* Older versions of go-zookeeper reject the whole response if the average has a fraction. */
static void
add_totals(struct zookeeper_report *report)
{
	const struct zookeeper_traffic traffic = traffic_of(report->member);

	put(report, "Latency min/avg/max: %" PRIu64 "/%.0f/%" PRIu64 "\n", traffic.latency_min_ms,
	    average_latency_ms(&traffic), traffic.latency_max_ms);
	put(report, "Received: %" PRIu64 "\nSent: %" PRIu64 "\n", traffic.received, traffic.sent);
	put(report, "Connections: %u\n", clients_zookeeper_count(report->member->clients));
	put(report, "Outstanding: %" PRIu64 "\n", traffic.outstanding);
	put(report, "Zxid: 0x%" PRIx64 "\n", report->summary->revision);
	put(report, "Mode: %s\n", mode_of(report->member));
	put(report, "Node count: %" PRIu64 "\n", report->summary->nodes);
}

void
zookeeper_report_ruok(struct zookeeper_report *report)
{
	put(report, "imok");
}

void
zookeeper_report_isro(struct zookeeper_report *report)
{
	put(report, "%s", zookeeper_listener_refusal(report->member) == NULL ? "rw" : "null");
}

void
zookeeper_report_srvr(struct zookeeper_report *report)
{
	add_version(report, "Zookeeper version: ");
	add_totals(report);
}

void
zookeeper_report_srst(struct zookeeper_report *report)
{
	zookeeper_filter_reset(report->member->zookeeper->filter);
	put(report, "Server stats reset.\n");
}

void
zookeeper_report_envi(struct zookeeper_report *report)
{
	struct utsname system;

	add_version(report, "Environment:\nzookeeper.version=");
	if (uname(&system) == 0)
		put(report, "host.name=%s\nos.name=%s\nos.arch=%s\nos.version=%s\n",
		    system.nodename, system.sysname, system.machine, system.release);
}

void
zookeeper_report_dirs(struct zookeeper_report *report)
{
	put(report, "datadir_size: %" PRIu64 "\nlogdir_size: %" PRIu64 "\n",
	    report->summary->database_bytes, recorder_journal_bytes(report->member->recorder));
}

void
zookeeper_report_wchs(struct zookeeper_report *report)
{
	const struct summary_item *summary = report->summary;

	put(report, "%" PRIu64 " connections watching %" PRIu64 " paths\n",
	    summary->watching_connections, summary->watched_paths);
	put(report, "Total watches:%" PRIu64 "\n", summary->path_watches);
}

void
zookeeper_report_conf(struct zookeeper_report *report)
{
	const struct member *member = report->member;
	const struct member_options *options = &member->options;
	uint64_t connections = options->limits[LIMIT_CONNECTIONS];

	put(report, "clientPort=%u\n", zookeeper_listener_port(member));
	put(report, "dataDir=%s\ndataDirSize=%" PRIu64 "\n", options->data,
	    report->summary->database_bytes);
	put(report, "dataLogDir=%s\ndataLogSize=%" PRIu64 "\n", options->data,
	    recorder_journal_bytes(member->recorder));
	put(report, "tickTime=%u\n",
	    options->heartbeat_ms != 0 ? options->heartbeat_ms : PAXOS_HEARTBEAT_MS);
	put(report, "maxClientCnxns=%" PRIu64 "\n", connections);
	put(report, "minSessionTimeout=%u\nmaxSessionTimeout=%u\n",
	    member->zookeeper->timeout_min_ms, member->zookeeper->timeout_max_ms);
	put(report, "serverId=%" PRIu64 "\n", (uint64_t)member->identity.self);
	if (member->identity.member_count > 1)
		put(report, "peerType=%d\n", member->view.is_learner ? 1 : 0);
}

static void
add_number(struct zookeeper_report *report, const char *name, uint64_t value)
{
	put(report, "zk_%s\t%" PRIu64 "\n", name, value);
}

static void
add_followers(struct zookeeper_report *report)
{
	struct member *member = report->member;
	unsigned connected = 0, followers = 0, voters = 0, observers = 0;

	for (unsigned i = 0; i < member->identity.member_count; i++) {
		const struct member_identity *other = &member->identity.members[i];

		if (other->id == member->identity.self || !links_is_up(member->links, other->id))
			continue;
		connected++;
		followers += other->part == PART_VOTER;
		voters += peers_is_working(member, i) && other->part == PART_VOTER;
		observers += peers_is_working(member, i) && other->part == PART_LEARNER;
	}
	add_number(report, "learners", connected);
	add_number(report, "followers", followers); /* Solr compares it with its connect string */
	add_number(report, "synced_followers", voters);
	add_number(report, "synced_observers", observers);
}

void
zookeeper_report_mntr(struct zookeeper_report *report)
{
	const struct member *member = report->member;
	const struct summary_item *summary = report->summary;
	const struct zookeeper_traffic traffic = traffic_of(member);
	uint64_t descriptors;

	add_version(report, "zk_version\t");
	put(report, "zk_server_state\t%s\n", mode_of(member));
	put(report, "zk_avg_latency\t%.4f\n", average_latency_ms(&traffic));
	add_number(report, "max_latency", traffic.latency_max_ms);
	add_number(report, "min_latency", traffic.latency_min_ms);
	add_number(report, "packets_received", traffic.received);
	add_number(report, "packets_sent", traffic.sent);
	add_number(report, "num_alive_connections", clients_zookeeper_count(member->clients));
	add_number(report, "outstanding_requests", traffic.outstanding);
	add_number(report, "znode_count", summary->nodes);
	add_number(report, "watch_count", summary->watches);
	add_number(report, "ephemerals_count", summary->ephemerals);
	add_number(report, "approximate_data_size", summary->database_bytes);
	add_number(report, "global_sessions", summary->sessions);
	add_number(report, "uptime", member->now_ms - member->startup.time_ms);
	if (resources_open_descriptors(&descriptors))
		add_number(report, "open_file_descriptor_count", descriptors);
	if (resources_max_descriptors(&descriptors))
		add_number(report, "max_file_descriptor_count", descriptors);
	if (member->view.role == ROLE_LEADER && member->identity.member_count > 1)
		add_followers(report);
}

/* ---- connections ---- */

/* Return CLIENT or the next one that is connected to the ZooKeeper port and may be shown. */
static const struct client *
next_shown(const struct zookeeper_report *report, const struct client *client)
{
	const struct summary_item *summary = report->summary;

	while (client != NULL &&
	       (!client->is_zookeeper || client->is_gone ||
	        (!summary->is_administrator && strcmp(client->user, summary->user) != 0)))
		client = client->next;
	return client;
}

struct connection_row {
	char address[MEMBER_ADDRESS_MAX + 1];
	struct zookeeper_stream_statistics statistics;
};

static void
each_connection(struct zookeeper_report *report,
                void (*each)(struct zookeeper_report *report, const struct connection_row *row))
{
	for (const struct client *client =
	             next_shown(report, clients_first(report->member->clients));
	     client != NULL; client = next_shown(report, client->next)) {
		struct stream *stream = client->connection->stream;
		struct connection_row row;

		stream->ops->peer_address(stream, row.address, sizeof row.address);
		zookeeper_stream_statistics(stream, &row.statistics);
		each(report, &row);
	}
}

static const char *
abbreviation_of(int opcode)
{
	switch (opcode) {
	case ZK_OP_CREATE:
	case ZK_OP_CREATE2:
	case ZK_OP_CREATE_CONTAINER:
	case ZK_OP_CREATE_TTL: return "CREA";
	case ZK_OP_GET_CHILDREN:
	case ZK_OP_GET_CHILDREN2: return "GETC";
	case ZK_OP_SET_WATCHES:
	case ZK_OP_SET_WATCHES2: return "SETW";
	case ZK_OP_ADD_WATCH: return "ADDW";
	case ZK_OP_CHECK: return "CHEC";
	case ZK_OP_CHECK_WATCHES: return "CHKW";
	case ZK_OP_CLOSE_SESSION: return "CLOS";
	case ZK_OP_CREATE_SESSION: return "SESS";
	case ZK_OP_DELETE: return "DELE";
	case ZK_OP_EXISTS: return "EXIS";
	case ZK_OP_GET_ACL: return "GETA";
	case ZK_OP_GET_ALL_CHILDREN_NUMBER: return "GETACN";
	case ZK_OP_GET_DATA: return "GETD";
	case ZK_OP_GET_EPHEMERALS: return "GETE";
	case ZK_OP_MULTI: return "MULT";
	case ZK_OP_MULTI_READ: return "MLTR";
	case ZK_OP_PING: return "PING";
	case ZK_OP_RECONFIG: return "RECO";
	case ZK_OP_REMOVE_WATCHES: return "REMW";
	case ZK_OP_SET_ACL: return "SETA";
	case ZK_OP_SET_DATA: return "SETD";
	case ZK_OP_SYNC: return "SYNC";
	case ZK_OP_WHO_AM_I: return "HOMI";
	default: return "NA";
	}
}

/* The number in brackets is 1 for a connection that is being read, which needs a session. */
static void
add_packets(struct zookeeper_report *report, const struct connection_row *row)
{
	const struct zookeeper_traffic *traffic = &row->statistics.traffic;

	put(report, " /%s[%d](queued=%" PRIu64 ",recved=%" PRIu64 ",sent=%" PRIu64, row->address,
	    row->statistics.session != 0, traffic->outstanding, traffic->received, traffic->sent);
}

static void
add_brief_connection(struct zookeeper_report *report, const struct connection_row *row)
{
	add_packets(report, row);
	put(report, ")\n");
}

/* Connections without a session are omitted: go-zookeeper takes their short lines for errors. */
static void
add_full_connection(struct zookeeper_report *report, const struct connection_row *row)
{
	const struct zookeeper_stream_statistics *statistics = &row->statistics;
	const struct zookeeper_traffic *traffic = &statistics->traffic;

	if (statistics->session == 0)
		return;
	add_packets(report, row);
	put(report, ",sid=0x%" PRIx64 ",lop=%s,est=%" PRIu64 ",to=%u", statistics->session,
	    abbreviation_of(statistics->last_opcode), statistics->established_ms,
	    statistics->timeout_ms);
	put(report, ",lcxid=0x%" PRIx64 ",lzxid=0x%" PRIx64 ",lresp=%" PRIu64 ",llat=%" PRIu64,
	    (uint64_t)(int64_t)statistics->last_xid, statistics->last_zxid,
	    statistics->last_response_ms, statistics->last_latency_ms);
	put(report, ",minlat=%" PRIu64 ",avglat=%" PRIu64 ",maxlat=%" PRIu64 ")\n",
	    traffic->latency_min_ms, (uint64_t)average_latency_ms(traffic),
	    traffic->latency_max_ms);
}

void
zookeeper_report_stat(struct zookeeper_report *report)
{
	add_version(report, "Zookeeper version: ");
	put(report, "Clients:\n");
	each_connection(report, add_brief_connection);
	put(report, "\n");
	add_totals(report);
}

void
zookeeper_report_cons(struct zookeeper_report *report)
{
	each_connection(report, add_full_connection);
	put(report, "\n");
}

void
zookeeper_report_crst(struct zookeeper_report *report)
{
	for (const struct client *client =
	             next_shown(report, clients_first(report->member->clients));
	     client != NULL; client = next_shown(report, client->next))
		zookeeper_stream_reset(client->connection->stream);
	put(report, "Connection stats reset.\n");
}

/* ---- sessions ---- */

/* Native clients may use names with characters that would act on a terminal. */
static void
add_path(struct buffer *text, struct slice path)
{
	char line[LINE_SIZE];

	snprintf(line, sizeof line, "%.*s", (int)path.size, (const char *)path.bytes);
	log_defuse(line);
	buffer_append(text, "\t", 1);
	buffer_append(text, line, strlen(line));
	buffer_append(text, "\n", 1);
}

/* Add a line for each session to REPORT, and those with nodes to OWNERS.  Returns their number. */
static unsigned
add_sessions(struct zookeeper_report *report, struct zookeeper_report *owners)
{
	unsigned owner_count = 0;
	struct cursor rows;

	cursor_init(&rows, buffer_slice(&report->summary->rows));
	while (rows.at < rows.end && !rows.failed) {
		uint64_t session = cursor_u64(&rows);

		put(report, "0x%" PRIx64 "\t%" PRIu64 "ms\n", session, cursor_u64(&rows));
		if (cursor_nil(&rows))
			continue;
		owner_count++;
		put(owners, "0x%" PRIx64 ":\n", session);
		do
			add_path(&owners->text, cursor_string(&rows));
		while (!cursor_nil(&rows) && !rows.failed);
	}
	return owner_count;
}

static void
add_session_connection(struct zookeeper_report *report, const struct connection_row *row)
{
	put(report, "\tip: /%s sessionId: 0x%" PRIx64 "\n", row->address, row->statistics.session);
}

/* The sessions are in the layout of a ZooKeeper follower, which does not know when they expire. */
void
zookeeper_report_dump(struct zookeeper_report *report)
{
	struct zookeeper_report owners = {0};
	unsigned owner_count;

	put(report, "SessionTracker dump:\nGlobal Sessions(%" PRIu64 "):\n",
	    report->summary->sessions);
	owner_count = add_sessions(report, &owners);
	put(report, "ephemeral nodes dump:\nSessions with Ephemerals (%u):\n", owner_count);
	buffer_append(&report->text, owners.text.bytes, owners.text.size);
	buffer_fini(&owners.text);
	put(report, "Connections dump:\n");
	each_connection(report, add_session_connection);
}
