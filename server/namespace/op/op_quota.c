/* QUOTA: the quotas that a node belongs to, and those below it, at paths that who asks may read. */
#include "server/namespace/access/access.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

static void
pack_limit(struct buffer *out, uint64_t limit)
{
	if (limit == QUOTA_NONE)
		pack_nil(out);
	else
		pack_u64(out, limit);
}

static void
pack_quota(struct buffer *out, const struct quota *quota)
{
	pack_array(out, 7);
	pack_string(out, quota->limits.path);
	pack_u64(out, quota->use.nodes);
	pack_limit(out, quota->limits.nodes);
	pack_u64(out, quota->use.bytes);
	pack_limit(out, quota->limits.bytes);
	pack_u64(out, quota->limits.soft_percent);
	pack_bool(out, quota->use.is_counting);
}

int
op_quota(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct buffer *items = &namespace->items;
	uint32_t count = 0;
	int error = operation_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	buffer_clear(items);
	for (size_t i = 0; i < namespace->quotas.count; i++) {
		const struct quota *quota = namespace->quotas.quotas[i];

		if (!path_is_within(quota->limits.path, operation->path) &&
		    !path_is_within(operation->path, quota->limits.path))
			continue;
		if (!access_permits(namespace, ACCESS_READ, quota->limits.path))
			continue;
		pack_quota(items, quota);
		count++;
	}
	pack_array(answer->result, 1);
	pack_array(answer->result, count);
	pack_raw(answer->result, buffer_slice(items));
	return SYNOD_OK;
}
