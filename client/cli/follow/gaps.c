/* Collects the nodes that a snapshot may lack, and asks the ensemble about them.  See gaps.h. */
#include "client/cli/follow/gaps.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/service/withheld.h"
#include "client/cli/transfer/sync_list.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/recipes/cache_tree.h"
#include "client/record/record.h"
#include "shared/protocol/path.h"

#define READS_MAX 256 /* so many of the longest paths fit one request */

struct search {
	struct synod *synod;
	const struct synod_snapshot *snapshot;
	uint64_t revision;      /* of the snapshot; 0: only a denial shows a gap */
	uint64_t read_revision; /* which the member must have reached */
	int error;
	char *gap;
	size_t count;
	char *paths[READS_MAX];
	struct synod_operation reads[READS_MAX];
};

/* A read that succeeds shows a gap too if it returns what the snapshot should have had. */
static bool
shows_gap(const struct synod_result *read, enum synod_op op, uint64_t revision)
{
	if (read->error != SYNOD_OK)
		return read->error == SYNOD_DENIED;
	return op == SYNOD_OP_STAT
	               ? read->node.stat.created <= revision
	               : read->node.stat.has_data && read->node.stat.modified <= revision;
}

static void
ask(struct search *search)
{
	/* Without a quorum, the library holds back all other kinds of reads. */
	const struct synod_read_options options = {.consistency = SYNOD_LOCAL};
	const struct synod_transaction transaction = {.then_operations = search->reads,
	                                              .then_count = search->count};
	struct synod_result *result = NULL;

	if (search->count == 0)
		return;
	if (search->error == SYNOD_OK)
		search->error = synod_read_txn(search->synod, &transaction, &options, &result);
	if (search->error == SYNOD_OK && result->revision < search->read_revision)
		search->error = SYNOD_RETRY; /* from another member, which lags */
	for (size_t i = 0; i < search->count; i++) {
		if (search->error == SYNOD_OK && i < result->result_count &&
		    shows_gap(&result->results[i], search->reads[i].op, search->revision)) {
			search->error = SYNOD_DENIED;
			search->gap = must_copy(search->paths[i]);
		}
		free(search->paths[i]);
	}
	search->count = 0;
	synod_result_free(result);
}

static void
add(struct search *search, enum synod_op op, const char *path)
{
	size_t i = search->count++;

	search->paths[i] = must_copy(path);
	search->reads[i] = (struct synod_operation){.op = op, .path = search->paths[i]};
	if (search->count == READS_MAX)
		ask(search);
}

static void
expect(struct search *search, const char *path)
{
	if (synod_snapshot_get(search->snapshot, path) == NULL &&
	    path_check(slice_of(path), NULL) == SYNOD_OK)
		add(search, SYNOD_OP_STAT, path);
}

static void
expect_listed(struct search *search, const struct synod_cache_node *node)
{
	char *top = must_format("%.*s", (int)path_parent(slice_of(node->path)).size, node->path);
	struct sync_list list;

	if (sync_list_parse(&list, top, (struct slice){node->data, node->size}))
		for (size_t i = 1; i < list.count; i++)
			expect(search, list.lines[i].path);
	sync_list_fini(&list);
	free(top);
}

static bool
is_in(const struct synod_snapshot *snapshot, const struct synod_cache_node *node)
{
	const struct synod_cache_node *found =
		snapshot != NULL ? synod_snapshot_get(snapshot, node->path) : NULL;

	return found != NULL && found->modified == node->modified;
}

int
gaps_find(struct synod *synod, const struct synod_snapshot *snapshot,
          const struct synod_snapshot *previous, bool is_reloaded, char **path)
{
	struct search search = {.synod = synod,
	                        .snapshot = snapshot,
	                        .revision = synod_snapshot_revision(snapshot),
	                        .read_revision = snapshot->read_revision};
	const struct synod_cache_node *node = NULL;

	while ((node = synod_snapshot_next(snapshot, node)) != NULL) {
		bool is_list = strcmp(node->name, FILES_SYNC_NAME) == 0;

		if (is_list && node->data != NULL)
			expect_listed(&search, node);
		else if (!is_list && node->data == NULL && (is_reloaded || !is_in(previous, node)))
			add(&search, SYNOD_OP_GET, node->path);
	}
	while (previous != NULL && is_reloaded &&
	       (node = synod_snapshot_next(previous, node)) != NULL)
		expect(&search, node->path);
	ask(&search);
	*path = search.gap;
	return search.error;
}

int
gaps_find_instances(struct synod *synod, const char *service,
                    const struct synod_instances *instances, const struct synod_instances *previous,
                    bool has_malformed, char **path)
{
	struct search search = {.synod = synod};
	size_t withheld = 0, next = 0;

	if (has_malformed)
		search.error = withheld_find(synod, service, &withheld, &search.gap);
	if (withheld > 0)
		search.error = SYNOD_DENIED;
	/* Both lists are in the order of the ids. */
	for (size_t i = 0; previous != NULL && i < previous->count; i++) {
		const char *id = previous->instances[i]->id;
		char *record;

		while (next < instances->count && strcmp(instances->instances[next]->id, id) < 0)
			next++;
		if (next < instances->count && strcmp(instances->instances[next]->id, id) == 0)
			continue;
		record = must_format(SERVICES_PATH "/%s/%s", service, id);
		add(&search, SYNOD_OP_STAT, record);
		free(record);
	}
	ask(&search);
	*path = search.gap;
	return search.error;
}
