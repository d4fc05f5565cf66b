/* Keeps large results of KV_READ while their pages are read. */
#include "server/namespace/kv/results.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/state.h"
#include "shared/base/check.h"

struct kv_kept_result {
	struct kv_kept_result *next;
	uint64_t id;
	uint64_t expires_ms; /* 0: no read has followed its last page yet */
	struct buffer bytes;
	struct buffer identities;
	size_t user_size;
	uint8_t user[];
};

static void
drop(struct kv_kept_result **link)
{
	struct kv_kept_result *kept = *link;

	*link = kept->next;
	buffer_fini(&kept->bytes);
	buffer_fini(&kept->identities);
	free(kept);
}

/* Drop the results that are idle, and the oldest ones beyond the limit. */
static void
trim(struct namespace *namespace)
{
	struct kv_kept_result **link = &namespace->kv_results.first;
	size_t size = 0;

	while (*link != NULL) {
		struct kv_kept_result *kept = *link;

		if (kept->expires_ms == 0)
			kept->expires_ms = namespace->uptime_ms + KV_RESULT_IDLE_MS;
		size += kept->bytes.size;
		if (namespace->uptime_ms > kept->expires_ms || size > KV_RESULTS_BYTES_MAX)
			drop(link);
		else
			link = &kept->next;
	}
}

/* Return true if that was the last page. */
static bool
append_page(struct buffer *out, uint64_t id, struct slice result, size_t offset)
{
	size_t rest = result.size - offset;
	size_t size = rest < KV_PAGE_SIZE_MAX ? rest : KV_PAGE_SIZE_MAX;

	kv_page_encode(out, &(struct kv_page){.result_id = id,
	                                      .remaining = rest - size,
	                                      .bytes = {result.bytes + offset, size}});
	return size == rest;
}

static uint64_t
keep(struct namespace *namespace, struct buffer *result)
{
	struct kv_results *results = &namespace->kv_results;
	struct slice user = namespace->user;
	struct kv_kept_result *kept = check_malloc(sizeof *kept + user.size);

	/* The revision keeps ids apart when the namespace is opened again. */
	*kept = (struct kv_kept_result){.next = results->first,
	                                .id = (namespace->revision << 16) + ++results->counter,
	                                .bytes = *result,
	                                .user_size = user.size};
	if (user.size > 0)
		memcpy(kept->user, user.bytes, user.size);
	buffer_append(&kept->identities, namespace->identities.bytes, namespace->identities.size);
	CHECK(!kept->identities.failed);
	results->first = kept;
	*result = BUFFER_EMPTY;
	return kept->id;
}

void
kv_results_first_page(struct namespace *namespace, struct buffer *result, struct buffer *out)
{
	struct slice bytes = buffer_slice(result);

	append_page(out, bytes.size > KV_PAGE_SIZE_MAX ? keep(namespace, result) : 0, bytes, 0);
	trim(namespace);
}

bool
kv_results_next_page(struct namespace *namespace, const struct kv_request *request,
                     struct buffer *out)
{
	for (struct kv_kept_result **link = &namespace->kv_results.first; *link != NULL;
	     link = &(*link)->next) {
		struct kv_kept_result *kept = *link;

		if (kept->id != request->result_id || request->offset >= kept->bytes.size ||
		    !slice_equal((struct slice){kept->user, kept->user_size}, namespace->user) ||
		    !slice_equal(buffer_slice(&kept->identities), namespace->identities))
			continue;
		kept->expires_ms = 0;
		if (append_page(out, kept->id, buffer_slice(&kept->bytes), request->offset))
			drop(link);
		return true;
	}
	return false;
}

void
kv_results_fini(struct kv_results *results)
{
	while (results->first != NULL)
		drop(&results->first);
}
