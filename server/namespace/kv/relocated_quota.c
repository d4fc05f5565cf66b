/*
 * Applies a quota on a path such as /services/web to the keys services/web/..., which are stored
 * below KV_RELOCATED_PATH.  Otherwise a user could exceed the quota with the permissions that it is
 * meant to limit.  The quota's counters do not include these keys, so a write that grows one of
 * them counts them again.
 */
#include "server/namespace/access/quota_table.h"
#include "server/namespace/kv/verbs.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

struct recount {
	struct quota_use use;
	struct kv_budget *budget;
};

static bool
add_usage(void *context, const struct state_item *item)
{
	struct recount *recount = context;

	recount->use.nodes++;
	recount->use.bytes += item->stat.data_size;
	return kv_spend_on_visit(recount->budget, &item->stat);
}

static int
judge(struct kv_run *run, const struct quota *quota, bool is_new)
{
	struct slice governed = quota->limits.path;
	struct recount recount = {.use = quota->use, .budget = &run->budget};
	struct kv_text path;
	int error;

	kv_text_set(&path, slice_of(KV_RELOCATED_PATH));
	kv_text_join(&path, (struct slice){governed.bytes + 1, governed.size - 1});
	error = namespace_each_stat(run->namespace, kv_slice(&path), WATCH_SUBTREE, add_usage,
	                            &recount);
	if (error == SYNOD_OK && ((is_new && recount.use.nodes > quota->limits.nodes) ||
	                          recount.use.bytes > quota->limits.bytes))
		answer_error(run->answer, SYNOD_QUOTA,
		             "the key would exceed a quota on the path that has its name");
	return error;
}

int
kv_judge_relocated(struct kv_run *run, struct slice node, bool is_new)
{
	struct namespace *namespace = run->namespace;
	const struct quota_above *above;
	int error = SYNOD_OK;

	if (namespace->quotas.count == 0 || !path_is_within(node, slice_of(KV_RELOCATED_PATH)) ||
	    path_is_reserved(kv_governing_path(node)))
		return SYNOD_OK;
	above = quotas_covering(&namespace->quotas, kv_governing_path(node));
	for (unsigned i = 0; i < above->count && error == SYNOD_OK; i++)
		if (!path_is_within(node, above->quotas[i]->limits.path))
			error = judge(run, above->quotas[i], is_new);
	return error;
}
