/* Prints what a restore does with each node, and its summary. */
#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/transfer/restore.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "shared/base/error.h"

#define FAILURES_EXPLAINED 5

static const struct {
	const char *verb, *participle;
} actions[RESTORE_ACTIONS] = {
	[RESTORE_CREATE] = {"create", "created"},    [RESTORE_UPDATE] = {"update", "updated"},
	[RESTORE_REPLACE] = {"replace", "replaced"}, [RESTORE_KEEP] = {"keep", "kept"},
	[RESTORE_SKIP] = {"skip", "skipped"},        [RESTORE_FAIL] = {"fail", "failed"},
	[RESTORE_UNCHANGED] = {NULL, "unchanged"},
};

/* Begin another item of the list in OUT, and return OUT. */
static FILE *
item(FILE *out)
{
	if (ftell(out) > 0)
		fputs(", ", out);
	return out;
}

static void
describe_new(FILE *out, const struct restore_entry *entry)
{
	const struct node_state *saved = &entry->saved;

	if (saved->stat.kind != SYNOD_PERSISTENT)
		fputs(node_kind_name(saved->stat.kind), item(out));
	if (saved->acl.count > 0)
		fputs("ACL", item(out));
	if (saved->flags != 0)
		fprintf(item(out), "flags %" PRIu64, saved->flags);
	if (saved->is_held)
		fprintf(item(out), "without its lock%s",
		        saved->data.bytes != NULL ? "" : " and value");
	if (entry->check_count > 0)
		fprintf(item(out), "%zu check definition%s", entry->check_count,
		        plural(entry->check_count));
}

static void
describe_existing(FILE *out, const struct restore_entry *entry)
{
	static const char *const names[] = {"value", "ACL", "flags", "kind", "check definitions"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if ((entry->differences & 1U << i) != 0)
			fprintf(item(out), "%s%s",
			        entry->action == RESTORE_KEEP ? "different " : "", names[i]);
	if (entry->reason != NULL)
		fputs(entry->reason, item(out));
	if (entry->raises_counter)
		fputs("sequence counter raised", item(out));
}

/* Return the details of ENTRY, to be freed. */
static char *
describe(const struct restore_entry *entry)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = must(open_memstream(&text, &size));

	if (entry->action == RESTORE_FAIL)
		fputs(error_text(entry->error), out);
	else if (entry->action == RESTORE_CREATE)
		describe_new(out, entry);
	else
		describe_existing(out, entry);
	if (entry->check_host != NULL && entry->action <= RESTORE_REPLACE)
		fprintf(item(out), "loopback check of %s", entry->check_host);
	fclose(out);
	return must(text);
}

static void
print_entry(const struct restore_entry *entry)
{
	char *details = describe(entry);

	if (entry->restore->cli->json) {
		struct json_writer json = json_begin('{');

		json_string(&json, "action", actions[entry->action].verb);
		json_string(&json, "path", entry->path);
		json_string(&json, "details", details);
		json_end(&json, '}');
	} else {
		printf("%-7s ", actions[entry->action].verb);
		cli_print_name(entry->path);
		fputs(details[0] != '\0' ? ": " : "", stdout);
		cli_print_name(details);
		putchar('\n');
	}
	free(details);
}

static bool
ends_restore(int error)
{
	return error_exit_code(error) == EXIT_NO_QUORUM || error == SYNOD_UNKNOWN ||
	       error == SYNOD_NO_SPACE || error == SYNOD_WRONG_LOGIN || error == SYNOD_UNTRUSTED;
}

void
restore_report_entry(const struct restore_entry *entry)
{
	struct restore *restore = entry->restore;
	bool is_quiet = restore->cli->quiet && !restore->is_dry_run;

	if (entry->action == RESTORE_UNCHANGED && entry->is_ancestor)
		return;
	restore->counts[entry->action]++;
	if (entry->action == RESTORE_SKIP && check_is_record_path(slice_of(entry->path)))
		restore->skipped_instances++;
	if (entry->action != RESTORE_UNCHANGED && (!is_quiet || entry->action > RESTORE_REPLACE))
		print_entry(entry);
	if (entry->action != RESTORE_FAIL || restore->stop_code != 0)
		return;
	if (ends_restore(entry->error))
		restore->stop_code = error_exit_code(entry->error);
	if (restore->stop_code != 0 || (entry->error != SYNOD_NO_PARENT &&
	                                restore->counts[RESTORE_FAIL] <= FAILURES_EXPLAINED)) {
		fflush(stdout);
		cli_fail(restore->cli, entry->path, entry->error,
		         &(struct synod_result){.message = entry->message});
	}
}

static void
print_summary(const struct restore *restore)
{
	char count[UNIT_TEXT_SIZE];
	struct json_writer json = json_begin('{');

	json_number(&json, "backup_revision", restore->revision);
	json_bool(&json, "dry_run", restore->is_dry_run);
	json_bool(&json, "raises_revision", restore->raises_revision);
	for (int i = 0; i < RESTORE_ACTIONS; i++)
		json_number(&json, actions[i].participle, restore->counts[i]);
	if (confirm(restore->cli, &json, NULL)) {
		if (restore->raises_revision)
			puts("raise   the revision, so that fencing tokens exceed the backup's");
		printf("%sbackup of revision %" PRIu64,
		       restore->is_dry_run ? "dry run, nothing was written; " : "",
		       restore->revision);
		for (int i = 0; i < RESTORE_ACTIONS; i++)
			if (i == RESTORE_CREATE || restore->counts[i] > 0)
				printf("%c %s %s", i == RESTORE_CREATE ? ':' : ',',
				       format_count(count, restore->counts[i]),
				       actions[i].participle);
		putchar('\n');
	}
	fflush(stdout);
}

int
restore_report(const struct restore *restore)
{
	print_summary(restore);
	if (restore->skipped_instances > 0)
		cli_warn("restore", "instances of sessions and leases were skipped: if they were "
		                    "deleted, restart their programs to register them again");
	if (restore->counts[RESTORE_KEEP] > 0 && !restore->overwrites)
		cli_warn("restore", "nodes that differ from the backup were kept: --overwrite "
		                    "replaces them");
	if (restore->counts[RESTORE_FAIL] > 0) {
		cli_warn("restore", "incomplete: remove the cause, and run the same command again");
		return restore->stop_code != 0 ? restore->stop_code : EXIT_ERROR;
	}
	return restore->counts[RESTORE_KEEP] > 0 && !restore->is_dry_run ? EXIT_CONFLICT
	                                                                 : EXIT_DONE;
}
