/* Reads and writes of nodes as calls.  The outcome of each is a result. */
#ifndef CLIENT_BINDING_NODES_H
#define CLIENT_BINDING_NODES_H

#include "client/synod.h"

SYNOD_API int synod_binding_get(uint64_t id, uint64_t client, const char *trace, const char *path,
                                const struct synod_read_options *options);
SYNOD_API int synod_binding_put(uint64_t id, uint64_t client, const char *trace, const char *path,
                                const void *data, size_t size,
                                const struct synod_write_options *options);

#endif
