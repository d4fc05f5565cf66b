/* The steps that KV_READ and KV_WRITE share. */
#ifndef SERVER_NAMESPACE_KV_OP_KV_H
#define SERVER_NAMESPACE_KV_OP_KV_H

#include "server/namespace/kv/verbs.h"

#define KV_RESULT_HEAD_BYTES 16

typedef int kv_verb_step(struct kv_run *run, const struct kv_operation *operation);

/* Decode the request of OPERATION and check its conditions. */
int kv_run_begin(struct namespace *namespace, const struct operation *operation,
                 struct kv_request *request, struct answer *answer);
int kv_run_each(struct kv_run *run, kv_verb_step *step);
int kv_run_execute(struct kv_run *run);
void kv_run_encode(const struct kv_run *run, bool with_entries, struct buffer *result);
/* Append PAGE to the result in ANSWER, and free it. */
void kv_answer_page(struct answer *answer, struct buffer *page);
void kv_run_fini(struct kv_run *run);

#endif
