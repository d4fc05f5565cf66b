#include "client/cli/transfer/snapshot_settle.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"

/* Of the history at a time: more than this, and reading all again is no dearer. */
#define CHANGES_MAX 10000
/* What one transaction takes. */
#define STRAYS_MAX 128
#define ROUNDS_MAX 20

/* A node that changed while the others were read. */
struct stray {
	char *path;
	bool is_absent;
};

struct strays {
	struct stray list[STRAYS_MAX];
	size_t count;
};

static void
strays_fini(struct strays *strays)
{
	for (size_t i = 0; i < strays->count; i++)
		free(strays->list[i].path);
}

/* True if it was not known yet, or believed to be absent. */
static bool
add(struct strays *strays, const char *path, size_t size)
{
	for (size_t i = 0; i < strays->count; i++) {
		struct stray *stray = &strays->list[i];

		if (strlen(stray->path) != size || memcmp(stray->path, path, size) != 0)
			continue;
		if (!stray->is_absent)
			return false;
		stray->is_absent = false;
		return true;
	}
	if (strays->count < STRAYS_MAX)
		strays->list[strays->count].path = must_format("%.*s", (int)size, path);
	if (strays->count < STRAYS_MAX)
		strays->list[strays->count].is_absent = false;
	strays->count += strays->count < STRAYS_MAX;
	return true;
}

/* A node that comes or goes changes its parent too, if that is part of what was read. */
static bool
add_parent(struct strays *strays, const char *root, const struct synod_change *change)
{
	size_t size = (size_t)(strrchr(change->path, '/') - change->path);

	if (change->kind == SYNOD_MODIFIED || strlen(change->path) <= strlen(root))
		return false;
	return add(strays, size == 0 ? "/" : change->path, size == 0 ? 1 : size);
}

/* Gather what changed from revision FROM to UPTO.  *HAS_NEW: there is something to read. */
static int
gather(struct cli *cli, const char *root, uint64_t from, uint64_t upto, struct strays *strays,
       bool *has_new)
{
	const struct synod_read_options options = {
		.consistency = SYNOD_AT_LEAST,
		.at_least = upto,
		.recursive = true,
		.from = from,
		.limit = CHANGES_MAX,
	};
	struct synod_result *result = NULL;
	int error = synod_log(cli->synod, root, &options, &result);

	*has_new = false;
	for (size_t i = 0; error == SYNOD_OK && i < result->change_count; i++) {
		const struct synod_change *change = &result->changes[i];

		if (change->revision > upto)
			break;
		*has_new |= add(strays, change->path, strlen(change->path));
		*has_new |= add_parent(strays, root, change);
	}
	if (error == SYNOD_COMPACTED ||
	    (error == SYNOD_OK &&
	     (strays->count == STRAYS_MAX ||
	      (result->more && result->changes[result->change_count - 1].revision <= upto))))
		error = SYNOD_RETRY;
	synod_result_free(result);
	return error;
}

/* Read all strays in one transaction.  Some may have gone: those are found one by one. */
static int
read_strays(struct cli *cli, struct strays *strays, struct synod_result **result)
{
	struct synod_operation operations[STRAYS_MAX];
	struct stray *asked[STRAYS_MAX];
	struct synod_transaction transaction = {.then_operations = operations};
	int error;

	for (;;) {
		size_t count = 0;

		for (size_t i = 0; i < strays->count; i++) {
			if (strays->list[i].is_absent)
				continue;
			asked[count] = &strays->list[i];
			operations[count++] = (struct synod_operation){
				.op = SYNOD_OP_GET, .path = strays->list[i].path};
		}
		transaction.then_count = count;
		error = synod_txn(cli->synod, &transaction, NULL, result);
		if (error != SYNOD_NOT_FOUND || *result == NULL || (*result)->failed_index < 0)
			return error;
		asked[(*result)->failed_index]->is_absent = true;
		synod_result_free(*result);
		*result = NULL;
	}
}

static void
take_over(struct snapshot *snapshot, const struct strays *strays, const struct synod_result *result)
{
	size_t next = 0;

	for (size_t i = 0; i < strays->count; i++) {
		const struct stray *stray = &strays->list[i];

		snapshot_remove(snapshot, stray->path);
		if (!stray->is_absent)
			snapshot_add(snapshot, must_copy(stray->path),
			             &result->results[next++].node);
	}
	snapshot->revision = result->revision;
}

int
snapshot_settle(struct cli *cli, const char *path, uint64_t first, struct snapshot *snapshot)
{
	struct strays strays = {.count = 0};
	struct synod_result *result = NULL;
	uint64_t covered = snapshot->revision;
	bool has_new;
	int error = gather(cli, path, first + 1, covered, &strays, &has_new);

	for (int round = 0; error == SYNOD_OK && has_new; round++) {
		synod_result_free(result);
		result = NULL;
		error = round < ROUNDS_MAX ? read_strays(cli, &strays, &result) : SYNOD_RETRY;
		if (error != SYNOD_OK)
			break;
		error = gather(cli, path, covered + 1, result->revision, &strays, &has_new);
		covered = result->revision;
	}
	if (error == SYNOD_OK && result != NULL)
		take_over(snapshot, &strays, result);
	synod_result_free(result);
	strays_fini(&strays);
	return error;
}
