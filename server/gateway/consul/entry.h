/* Keys as Consul's clients see them. */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_ENTRY_H
#define SERVER_GATEWAY_HTTP_CONSUL_ENTRY_H

#include "server/gateway/consul/consul.h"

struct entry {
	const char *key;
	char *value; /* in base64; NULL: null */
	uint64_t flags, locks, session, created, modified;
};

/* NAME is NULL in a list. */
void consul_add_entry(struct json_writer *document, const char *name, const struct entry *entry);

/* All keys that begin with the path's rest (consul_prefix.c). */
void consul_prefix_get(struct exchange *exchange);
void consul_prefix_delete(struct exchange *exchange);

#endif
