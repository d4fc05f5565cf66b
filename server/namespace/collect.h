/* Expiry of TTL nodes, empty containers, suspect instances and lock delays. */
#ifndef SERVER_NAMESPACE_COLLECT_H
#define SERVER_NAMESPACE_COLLECT_H

#include "server/namespace/namespace.h"
#include "shared/protocol/ensemble_settings.h"

struct answer;

int collect_run(struct namespace *namespace, struct answer *answer);
/* Find the earliest expiry time when the database is opened. */
int collect_load(struct namespace *namespace);

#endif
