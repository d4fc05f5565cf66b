/* What an import from ZooKeeper could not do, and its summary. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "shared/protocol/path.h"

#define NOTES_PRINTED_MAX 20

/* ---- findings ---- */

static struct zk_finding *
find(const struct zk_import *import, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &import->findings, hash_bytes(path)) {
		struct zk_finding *finding = HASH_ITEM(entry, struct zk_finding, by_path);

		if (slice_equal(slice_of(finding->path), path))
			return finding;
	}
	return NULL;
}

static void
forget(struct zk_import *import, struct zk_finding *finding)
{
	hash_map_remove(&import->findings, &finding->by_path);
	free(finding->path);
	free(finding->text);
	free(finding);
}

static void
print(struct zk_import *import, const char *path, enum zk_finding_kind kind, const char *text)
{
	if (kind < ZK_FINDING_NODE && import->cli->quiet)
		return;
	if (kind != ZK_FINDING_NOTE || import->notes_printed++ < NOTES_PRINTED_MAX)
		cli_warn(path, "%s", text);
}

void
zk_finding_add(struct zk_import *import, const char *path, enum zk_finding_kind kind,
               const char *format, ...)
{
	struct zk_finding *finding = find(import, slice_of(path));
	va_list arguments;
	char *text = NULL;

	va_start(arguments, format);
	int size = vasprintf(&text, format, arguments);
	va_end(arguments);
	text = must(size < 0 ? NULL : text);
	if (finding == NULL) {
		finding = must_calloc(1, sizeof *finding);
		finding->path = must_copy(path);
		hash_map_insert(&import->findings, &finding->by_path, hash_bytes(slice_of(path)));
	} else if (finding->pass == import->pass && finding->kind > kind) {
		/* A consequence must not replace its cause. */
		print(import, path, kind, text);
		free(text);
		return;
	}
	if (finding->text == NULL || strcmp(finding->text, text) != 0)
		print(import, path, kind, text);
	free(finding->text);
	finding->text = text;
	finding->kind = kind;
	finding->pass = import->pass;
}

void
zk_finding_clear(struct zk_import *import, const char *path)
{
	struct zk_finding *finding = find(import, slice_of(path));

	if (finding != NULL)
		forget(import, finding);
}

bool
zk_findings_exclude(const struct zk_import *import, struct slice path)
{
	while (!path_is_root(path)) {
		const struct zk_finding *finding;

		path = path_parent(path);
		finding = find(import, path);
		if (finding != NULL && finding->kind == ZK_FINDING_SUBTREE)
			return true;
	}
	return false;
}

void
zk_findings_expire(struct zk_import *import, uint64_t pass)
{
	HASH_MAP_EACH (entry, &import->findings) {
		struct zk_finding *finding = HASH_ITEM(entry, struct zk_finding, by_path);

		if (finding->pass < pass)
			forget(import, finding);
	}
}

static uint64_t
count_findings(const struct zk_import *import, enum zk_finding_kind kind)
{
	uint64_t count = 0;

	HASH_MAP_EACH (entry, &import->findings)
		count += HASH_ITEM(entry, struct zk_finding, by_path)->kind == kind;
	return count;
}

uint64_t
zk_findings_failures(const struct zk_import *import)
{
	return count_findings(import, ZK_FINDING_NODE) + count_findings(import, ZK_FINDING_SUBTREE);
}

/* ---- summaries ---- */

void
zk_report_caught_up(const struct zk_import *import, uint64_t wait_s)
{
	uint64_t zxid = zk_client_zxid(import->client), failures = zk_findings_failures(import);
	uint64_t ephemerals = import->ephemerals.map.count;
	struct json_writer json = json_begin('{');
	char exception[64] = "";

	json_bool(&json, "caught_up", true);
	json_number(&json, "zxid", zxid);
	json_number(&json, "failed", failures);
	json_number(&json, "ephemeral", ephemerals);
	json_number(&json, "wait_seconds", wait_s);
	if (failures > 0)
		snprintf(exception, sizeof exception, ", except for %" PRIu64 " failed node%s",
		         failures, plural(failures));
	else if (import->stat_refusal != NULL)
		snprintf(exception, sizeof exception, ", except for versions, times and zxids");
	if (ephemerals > 0)
		confirm_result(import->cli, &json,
		               "caught up at zxid 0x%" PRIx64 "%s: ZooKeeper still has %" PRIu64
		               " ephemeral node%s",
		               zxid, exception, ephemerals, plural(ephemerals));
	else if (wait_s > 0)
		confirm_result(import->cli, &json,
		               "caught up at zxid 0x%" PRIx64 "%s: wait %" PRIu64
		               " s, until blocked clients have given up their locks",
		               zxid, exception, wait_s);
	else
		confirm_result(import->cli, &json,
		               "caught up at zxid 0x%" PRIx64 "%s: no ephemeral node is left%s",
		               zxid, exception,
		               failures > 0 ? " outside the failed nodes"
		                            : "; if ZooKeeper's clients are stopped or blocked, "
		                              "interrupt this command");
	fflush(stdout);
}

void
zk_report_holders(const struct zk_import *import, uint64_t wait_s)
{
	static const char advice[] = "do not switch yet, unless the programs fence their writes";
	struct zk_names paths = {0};

	zk_paths_list(&import->ephemerals, &paths);
	fflush(stdout);
	if (paths.count > 0)
		cli_warn(import->source,
		         "%s: ZooKeeper's sessions still hold locks or registrations in %zu "
		         "ephemeral node%s, such as %s, and Synod would grant those to other "
		         "clients; stop the clients, and import again",
		         advice, paths.count, plural(paths.count), paths.items[0]);
	else
		cli_warn(import->source,
		         "%s or have stopped: a blocked client may rely on its locks for another "
		         "%" PRIu64 " s",
		         advice, wait_s);
	zk_names_fini(&paths);
}

/* List the findings whose kinds are from FIRST to LAST. */
static void
list_findings(struct json_writer *json, const char *key, const struct zk_import *import,
              enum zk_finding_kind first, enum zk_finding_kind last)
{
	json_open(json, key, '[');
	HASH_MAP_EACH (entry, &import->findings) {
		const struct zk_finding *finding = HASH_ITEM(entry, struct zk_finding, by_path);

		if (finding->kind < first || finding->kind > last)
			continue;
		json_open(json, NULL, '{');
		json_string(json, "path", finding->path);
		json_string(json, "reason", finding->text);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static struct json_writer
report_json(const struct zk_import *import, bool is_verified, uint64_t wait_s, double seconds)
{
	struct json_writer json = json_begin('{');

	json_number(&json, "nodes", import->counts.nodes);
	json_number(&json, "bytes", import->counts.bytes);
	json_real(&json, "seconds", seconds);
	json_number(&json, "zxid", zk_client_zxid(import->client));
	json_number(&json, "revision", import->revision);
	json_number(&json, "created", import->created);
	json_number(&json, "updated", import->updated);
	json_number(&json, "deleted", import->deleted);
	json_number(&json, "stats_corrected", import->stats_corrected);
	json_number(&json, "ephemeral", import->ephemerals.map.count);
	json_number(&json, "wait_seconds", wait_s);
	json_number(&json, "only_in_synod", count_findings(import, ZK_FINDING_NOTE));
	json_bool(&json, "verified", is_verified);
	json_number(&json, "higher_counters", import->counts.higher_counters);
	json_number(&json, "inexact", import->counts.inexact);
	json_open(&json, "not_preserved", '[');
	for (unsigned i = 0; i < ZK_FIELD_COUNT; i++)
		if ((import->counts.inexact_fields & 1U << i) != 0)
			json_string(&json, NULL, zk_field_names[i]);
	json_close(&json, ']');
	list_findings(&json, "failed", import, ZK_FINDING_NODE, ZK_FINDING_SUBTREE);
	list_findings(&json, "skipped", import, ZK_FINDING_SKIPPED, ZK_FINDING_SKIPPED);
	return json;
}

static void
report_losses(const struct zk_import *import)
{
	const struct zk_counts *counts = &import->counts;
	char count[UNIT_TEXT_SIZE], names[ZK_FIELDS_TEXT_SIZE];

	if (counts->inexact > 0)
		printf("not preserved: %s in %s node%s%s%s\n",
		       zk_fields_format(counts->inexact_fields, names),
		       format_count(count, counts->inexact), plural(counts->inexact),
		       import->stat_refusal != NULL ? ": " : "",
		       import->stat_refusal != NULL ? import->stat_refusal : "");
	if (counts->higher_counters > 0)
		printf("higher than in ZooKeeper: %s sequence counter%s\n",
		       format_count(count, counts->higher_counters),
		       plural(counts->higher_counters));
	printf("now persistent: any containers and TTL nodes that ZooKeeper does not reveal\n");
}

static void
report_text(const struct zk_import *import, bool is_verified, double seconds)
{
	uint64_t failures = zk_findings_failures(import),
		 others = count_findings(import, ZK_FINDING_NOTE);
	char count[UNIT_TEXT_SIZE], size[UNIT_TEXT_SIZE];

	printf("%s node%s, %s in %.1f s, zxid 0x%" PRIx64 ", revision %" PRIu64 ": %s\n",
	       format_count(count, import->counts.nodes), plural(import->counts.nodes),
	       format_size(size, import->counts.bytes), seconds, zk_client_zxid(import->client),
	       import->revision, is_verified ? "verified" : "not verified");
	if (!import->compares)
		printf("created %" PRIu64 ", updated %" PRIu64 ", deleted %" PRIu64
		       ", corrected the Stat of %" PRIu64 "\n",
		       import->created, import->updated, import->deleted, import->stats_corrected);
	printf("skipped: %s%s ephemeral node%s\n",
	       strcmp(import->root, "/") == 0 ? "/zookeeper, " : "",
	       format_count(count, import->ephemerals.map.count),
	       plural(import->ephemerals.map.count));
	report_losses(import);
	if (others > 0)
		printf("only in Synod: %s path%s\n", format_count(count, others), plural(others));
	if (failures > 0)
		printf("failed: %s node%s\n", format_count(count, failures), plural(failures));
}

void
zk_report(const struct zk_import *import, bool is_verified, uint64_t wait_s, double seconds)
{
	struct json_writer json = report_json(import, is_verified, wait_s, seconds);

	if (confirm(import->cli, &json, NULL))
		report_text(import, is_verified, seconds);
}
