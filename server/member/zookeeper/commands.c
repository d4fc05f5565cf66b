/* Authorizes and runs ZooKeeper's four-letter commands. */
#include "server/member/zookeeper/commands.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/request/uncertified.h"
#include "server/member/state.h"
#include "server/member/zookeeper/listener.h"
#include "server/member/zookeeper/reports.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* Limits on the commands that wait for the executor, and on those among them that scan nodes. */
#define COMMANDS_MAX   1024
#define SCANS_MAX      16

#define REFUSAL_LOG_MS 1000

/* Tools match these two texts of ZooKeeper. */
#define NOT_SERVING "This ZooKeeper instance is not currently serving requests\n"
#define NOT_ALLOWED "%s is not executed because it is not in the whitelist.\n"

enum audience {
	FOR_EVERYONE,
	FOR_HEALTH_CHECKS, /* users, or everyone if SASL names the users: a command cannot log in */
	FOR_USERS,
	FOR_ADMINISTRATORS,
	FOR_NOBODY,
};

static const struct command_row {
	const char *word;
	enum audience audience;
	bool needs_summary; /* and is answered only while sessions are served */
	enum summary_extent extent;
	void (*write)(struct zookeeper_report *report);
} rows[] = {
	{"ruok", FOR_EVERYONE, false, SUMMARY_BRIEF, zookeeper_report_ruok},
	{"isro", FOR_EVERYONE, false, SUMMARY_BRIEF, zookeeper_report_isro},
	{"envi", FOR_USERS, false, SUMMARY_BRIEF, zookeeper_report_envi},
	{"conf", FOR_USERS, true, SUMMARY_BRIEF, zookeeper_report_conf},
	{"cons", FOR_USERS, true, SUMMARY_BRIEF, zookeeper_report_cons},
	{"dirs", FOR_USERS, true, SUMMARY_BRIEF, zookeeper_report_dirs},
	{"mntr", FOR_USERS, true, SUMMARY_WITH_COUNT, zookeeper_report_mntr},
	{"srvr", FOR_HEALTH_CHECKS, true, SUMMARY_BRIEF, zookeeper_report_srvr},
	{"stat", FOR_USERS, true, SUMMARY_BRIEF, zookeeper_report_stat},
	{"wchs", FOR_USERS, true, SUMMARY_BRIEF, zookeeper_report_wchs},
	{"crst", FOR_ADMINISTRATORS, true, SUMMARY_BRIEF, zookeeper_report_crst},
	{"srst", FOR_ADMINISTRATORS, true, SUMMARY_BRIEF, zookeeper_report_srst},
	{"dump", FOR_ADMINISTRATORS, true, SUMMARY_WITH_LISTING, zookeeper_report_dump},
	/* These two would list every watched path, which takes unbounded time. */
	{"wchc", FOR_NOBODY, false, SUMMARY_BRIEF, NULL},
	{"wchp", FOR_NOBODY, false, SUMMARY_BRIEF, NULL},
	/* These concern ZooKeeper's trace log and its digests. */
	{"gtmk", FOR_NOBODY, false, SUMMARY_BRIEF, NULL},
	{"stmk", FOR_NOBODY, false, SUMMARY_BRIEF, NULL},
	{"hash", FOR_NOBODY, false, SUMMARY_BRIEF, NULL},
};

struct waiting_command {
	struct summary_item summary; /* first */
	const struct command_row *row;
	uint64_t connection;
};

static const struct command_row *
find_row(const char *word)
{
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (memcmp(rows[i].word, word, ZOOKEEPER_COMMAND_SIZE) == 0)
			return &rows[i];
	return NULL;
}

/* The client has just connected, so it is near the start of the list. */
static struct client *
find_client(const struct member *member, const struct stream *stream)
{
	struct client *client = clients_first(member->clients);

	while (client != NULL && client->connection->stream != stream)
		client = client->next;
	CHECK(client != NULL);
	return client;
}

static void
log_refusal(struct member *member, const struct client *client, const char *word, const char *why)
{
	struct zookeeper_listener *listener = member->zookeeper;
	struct stream *stream = client->connection->stream;
	char address[MEMBER_ADDRESS_MAX + 1];

	if (listener->refusal_logged_ms != 0 &&
	    member->now_ms < listener->refusal_logged_ms + REFUSAL_LOG_MS)
		return;
	listener->refusal_logged_ms = member->now_ms;
	stream->ops->peer_address(stream, address, sizeof address);
	log_warning("refused the four-letter command %.4s from %s: %s", word, address, why);
}

static void
refuse(struct member *member, const struct client *client, const char *word, const char *why)
{
	char text[sizeof NOT_ALLOWED + ZOOKEEPER_COMMAND_SIZE];

	log_refusal(member, client, word, why);
	snprintf(text, sizeof text, NOT_ALLOWED, word);
	zookeeper_stream_reply(client->connection->stream, slice_of(text));
}

static void
respond(struct member *member, const struct client *client, const struct command_row *row,
        const struct summary_item *summary)
{
	struct zookeeper_report report = {.member = member, .summary = summary};

	row->write(&report);
	CHECK(!report.text.failed);
	zookeeper_stream_reply(client->connection->stream, buffer_slice(&report.text));
	buffer_fini(&report.text);
}

/* Return why the command is refused before the executor is asked, or NULL.  WHY is scratch. */
static const char *
check_client(struct member *member, struct client *client, const struct command_row *row,
             char why[LIMITS_WHY_SIZE])
{
	const struct zookeeper_listener *listener = member->zookeeper;
	const char *refusal = zookeeper_listener_check_certificate(member, client);
	bool is_public = row->audience == FOR_EVERYONE || (row->audience == FOR_HEALTH_CHECKS &&
	                                                   zookeeper_listener_maps_users(member));

	if (refusal != NULL || (row->audience != FOR_EVERYONE && client->is_uncertified &&
	                        uncertified_check(member, &refusal) != SYNOD_OK))
		return refusal;
	if (row->audience == FOR_NOBODY)
		return "it is not supported";
	if (!is_public && catch_up_requires_login(member) && client->user[0] == '\0')
		return "access control is enabled: use a client certificate, or set zookeeper_user";
	if (!row->needs_summary)
		return NULL;
	if (listener->command_count >= COMMANDS_MAX ||
	    (row->extent != SUMMARY_BRIEF && listener->scan_count >= SCANS_MAX))
		return "too many commands are in progress";
	return payers_ask(&client->payers, member->now_ms, why) ? NULL : why;
}

static void
request_summary(struct member *member, const struct client *client, const struct command_row *row)
{
	struct waiting_command *command = check_calloc(1, sizeof *command);

	command->row = row;
	command->connection = client->connection->id;
	memcpy(command->summary.user, client->user, sizeof command->summary.user);
	command->summary.extent = row->extent;
	member->zookeeper->command_count++;
	member->zookeeper->scan_count += row->extent != SUMMARY_BRIEF;
	executor_summarize(member->executor, &command->summary);
}

void
zookeeper_command_start(struct member *member, struct stream *stream, const char *word)
{
	const struct command_row *row = find_row(word);
	struct client *client = find_client(member, stream);
	char scratch[LIMITS_WHY_SIZE];
	const char *why;

	if (row == NULL) {
		log_refusal(member, client, word, "there is no such command");
		zookeeper_stream_reply(stream, slice_of(""));
		return;
	}
	why = check_client(member, client, row, scratch);
	if (why != NULL)
		refuse(member, client, row->word, why);
	else if (!row->needs_summary)
		respond(member, client, row, NULL);
	else if (zookeeper_listener_refusal(member) != NULL ||
	         (row->audience == FOR_ADMINISTRATORS && catch_up_awaits_leader(member)) ||
	         member->watchdog.state == READINESS_DATABASE_HUNG)
		zookeeper_stream_reply(stream, slice_of(NOT_SERVING));
	else
		request_summary(member, client, row);
}

static const char *
check_summary(const struct command_row *row, const struct summary_item *summary)
{
	if (row->audience == FOR_ADMINISTRATORS && !summary->is_administrator)
		return "it needs the admin permission on /";
	if (row->extent != SUMMARY_WITH_LISTING || summary->listing == SUMMARY_LISTED)
		return NULL;
	return summary->listing == SUMMARY_TOO_LONG
	               ? "there are too many sessions and ephemeral nodes to list"
	               : "it would show paths that ACLs protect: enable access control, and "
	                 "connect as an administrator";
}

void
zookeeper_command_finish(struct member *member, struct summary_item *summary)
{
	struct waiting_command *command = (struct waiting_command *)summary;
	struct client *client = clients_find(member->clients, command->connection);
	const char *why = check_summary(command->row, summary);

	member->zookeeper->command_count--;
	member->zookeeper->scan_count -= summary->extent != SUMMARY_BRIEF;
	if (client != NULL && summary->error != SYNOD_OK)
		zookeeper_stream_reply(client->connection->stream, slice_of(NOT_SERVING));
	else if (client != NULL && why != NULL)
		refuse(member, client, command->row->word, why);
	else if (client != NULL)
		respond(member, client, command->row, summary);
	buffer_fini(&summary->rows);
	free(command);
}
