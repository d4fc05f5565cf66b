/* Builds a response from the nodes below /synod/access, on a worker and as the request's user. */
#ifndef SERVER_GATEWAY_REST_ACCESS_READER_H
#define SERVER_GATEWAY_REST_ACCESS_READER_H

#include "server/gateway/http/exchange.h"

struct access_reader {
	struct synod *synod;
	struct synod_read_options options;
	struct failure failure;
	struct json_writer json;
};

/* PARENT is the path that was listed. */
typedef void access_visitor(struct access_reader *reader, const char *parent,
                            const struct synod_node *child, void *context);

/* Visit the children of PARENT/NAME, with their data and stats.  A missing node has none.  After an
 * error this does nothing. */
void access_reader_each(struct access_reader *reader, const char *parent, const char *name,
                        access_visitor *visit, void *context);

/* Answer EXCHANGE with the fields that WRITE_FIELDS writes, or with the first error.  HANDLER is
 * the caller. */
void access_reader_run(struct exchange *exchange, exchange_handler *handler,
                       void (*write_fields)(struct access_reader *reader));

#endif
