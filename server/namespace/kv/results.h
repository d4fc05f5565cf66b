/*
 * Results of KV_READ that span several pages.
 *
 * A result is built in one step, so it shows one revision.  The member keeps it until its last page
 * has been read, it has been idle for KV_RESULT_IDLE_MS, or newer results need its room.  This is
 * not part of the replicated state.
 */
#ifndef SERVER_NAMESPACE_KV_RESULTS_H
#define SERVER_NAMESPACE_KV_RESULTS_H

#include "server/namespace/local.h"
#include "shared/protocol/kv_message.h"

#define KV_RESULTS_BYTES_MAX (128U << 20)
#define KV_RESULT_IDLE_MS    60000

struct namespace;

/* A zeroed structure is empty. */
struct kv_results {
	struct kv_kept_result *first; /* the newest */
	uint16_t counter;
};

/* Append the first page of RESULT to OUT.  If more pages follow, take over RESULT's memory. */
MEMBER_LOCAL void kv_results_first_page(struct namespace *namespace, struct buffer *result,
                                        struct buffer *out);
/* Append the page that REQUEST asks for.  Return false if the caller has no such result. */
MEMBER_LOCAL bool kv_results_next_page(struct namespace *namespace,
                                       const struct kv_request *request, struct buffer *out);
void kv_results_fini(struct kv_results *results);

#endif
