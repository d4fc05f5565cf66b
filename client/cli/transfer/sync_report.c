/* Prints the plan of a sync, and what keeps it from being applied. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/sync.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/difference.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"

static const char *const action_names[SYNC_ACTIONS] = {
	[SYNC_CREATE] = "create",
	[SYNC_UPDATE] = "update",
	[SYNC_DELETE] = "delete",
	[SYNC_KEEP] = "keep",
};

/* ---- obstacles ---- */

static int
refuse(const struct sync *sync, char *what, const char *hint)
{
	char *text = must_format("%s; nothing was changed", what);
	int code = cli_refuse(sync->top, SYNOD_CONFLICT, text, hint);

	free(text);
	free(what);
	return code;
}

int
sync_refuse_long_list(const char *top)
{
	return cli_refuse(top, SYNOD_TOO_LARGE,
	                  "the list of its paths exceeds 1 MiB; nothing was changed",
	                  "synchronize subdirectories separately");
}

int
sync_refuse_changes(const char *top, bool has_too_many_deletions)
{
	return cli_refuse(top, SYNOD_TOO_LARGE,
	                  "the changes exceed one transaction of 2 MiB and 10,000 operations; "
	                  "nothing was changed",
	                  has_too_many_deletions
	                          ? "remove the files in several steps, with a sync after each"
	                          : "synchronize subdirectories separately; or run `synod import` "
	                            "without --sync first, which is not atomic");
}

/* No option overrides a doubt, because jobs that always give --force need this check most. */
static int
report_doubts(const struct sync *sync)
{
	size_t count = 0;

	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++)
		if (item->doubt != NULL && item->file == NULL && sync_writes(item) &&
		    ++count <= IMPORT_PROBLEMS_NAMED)
			cli_warn(item->path, "%s", item->doubt);
	if (count == 0)
		return 0;
	cli_warn(sync->top,
	         "the sync would delete %zu node%s that the directory may still have; "
	         "nothing was changed",
	         count, plural(count));
	return EXIT_ERROR;
}

int
sync_report_obstacles(const struct sync *sync)
{
	const bool *given = sync->cli->options.given;
	size_t named = 0;
	int code = report_doubts(sync);

	if (code != 0)
		return code;
	/* This comes next: with the wrong directory, --overwrite would be bad advice. */
	if (sync->list != NULL && sync->removed > (sync->listed.count - 1) / 2 &&
	    !given[OPTION_FORCE])
		return refuse(sync,
		              must_format("the directory lacks %zu of the last sync's %zu paths",
		                          sync->removed, sync->listed.count - 1),
		              "check that it is the right directory; --force deletes them");
	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++)
		if ((item->is_protected || (item->is_edited && !given[OPTION_OVERWRITE])) &&
		    ++named <= IMPORT_PROBLEMS_NAMED)
			cli_warn(item->path, "%s%s",
			         item->is_protected ? "differs from its file, but " : "",
			         item->reason);
	if (sync->protected_count > 0)
		return refuse(sync,
		              must_format("%zu node%s cannot be synchronized",
		                          sync->protected_count, plural(sync->protected_count)),
		              "a sync writes only persistent nodes: remove the files or the nodes");
	if (named > 0)
		return refuse(sync,
		              must_format("the sync would undo other changes to %zu node%s", named,
		                          plural(named)),
		              "see them with --dry-run --diff; then change the files, or discard "
		              "the changes with --overwrite");
	return 0;
}

/* ---- values ---- */

static struct slice
old_value(const struct sync_item *item)
{
	return item->node != NULL ? (struct slice){item->node->data, item->node->size}
	                          : (struct slice){0};
}

static struct slice
new_value(const struct sync_item *item)
{
	return item->file != NULL ? (struct slice){item->file->bytes, item->file->size}
	                          : (struct slice){0};
}

/* ---- the plan ---- */

/* Of a subtree that no sync wrote, only the top is named. */
static bool
is_shown(const struct sync_item *item)
{
	return item->action != SYNC_NONE &&
	       (item->file != NULL || item->line != NULL || item->parent == NULL ||
	        item->parent->file != NULL || item->parent->line != NULL);
}

static void
print_item(const struct sync_item *item, bool with_values)
{
	struct slice old = old_value(item), new = new_value(item);
	char size[UNIT_TEXT_SIZE];

	printf("%s ", action_names[item->action]);
	cli_print_name(item->path);
	if (sync_writes(item)) {
		fputs(" (", stdout);
		if (item->action != SYNC_CREATE)
			fputs(old.bytes != NULL ? format_size(size, old.size) : "no data", stdout);
		if (item->action == SYNC_UPDATE)
			fputs(" -> ", stdout);
		if (item->action != SYNC_DELETE)
			fputs(new.bytes != NULL ? format_size(size, new.size) : "no data", stdout);
		if (item->sets_flags)
			printf(", flags %" PRIu64, item->file->flags);
		if (item->sets_acl)
			fputs(item->removes_acl ? ", ACL removed" : ", ACL", stdout);
		putchar(')');
	}
	if (item->reason != NULL)
		printf(": %s", item->reason);
	putchar('\n');
	if (with_values && sync_writes(item))
		difference_print(old, new);
}

static void
add_item(struct json_writer *json, const struct sync_item *item, bool with_values)
{
	struct slice old = old_value(item), new = new_value(item);

	json_open(json, NULL, '{');
	json_string(json, "action", action_names[item->action]);
	json_string(json, "path", item->path);
	json_string(json, "reason", item->reason);
	if (sync_writes(item)) {
		json_number(json, "previous_size", old.size);
		json_number(json, "size", new.size);
		json_bool(json, "acl", item->sets_acl);
		json_bool(json, "acl_removed", item->removes_acl);
		json_bool(json, "flags", item->sets_flags);
	}
	if (sync_writes(item) && with_values) {
		json_data(json, "previous_data", old.bytes, old.size);
		json_data(json, "data", new.bytes, new.size);
	}
	json_close(json, '}');
}

void
sync_report(const struct sync *sync, uint64_t revision)
{
	uint64_t dot_names = sync->source->dot_names;
	const struct cli *cli = sync->cli;
	bool is_dry_run = cli->options.given[OPTION_DRY_RUN];
	bool with_values = cli->options.given[OPTION_DIFF];
	struct json_writer json = json_begin('{');

	json_open(&json, "changes", '[');
	for (const struct sync_item *item = sync->items; item < sync->items + sync->count; item++) {
		if (is_shown(item) && cli->json)
			add_item(&json, item, with_values);
		else if (is_shown(item) && (!cli->quiet || (is_dry_run && sync_writes(item))))
			print_item(item, with_values);
	}
	json_close(&json, ']');
	json_number(&json, "created", sync->counts[SYNC_CREATE]);
	json_number(&json, "updated", sync->counts[SYNC_UPDATE]);
	json_number(&json, "deleted", sync->counts[SYNC_DELETE]);
	json_number(&json, "kept", sync->counts[SYNC_KEEP]);
	json_number(&json, "dot_names", dot_names);
	json_number(&json, "revision", revision);
	json_bool(&json, "dry_run", is_dry_run);
	if (confirm(cli, &json, "%s%zu created, %zu updated, %zu deleted, revision %" PRIu64,
	            is_dry_run ? "dry run: " : "", sync->counts[SYNC_CREATE],
	            sync->counts[SYNC_UPDATE], sync->counts[SYNC_DELETE], revision) &&
	    dot_names > 0)
		printf("skipped: %" PRIu64 " with a leading dot\n", dot_names);
	fflush(stdout);
}
