/* Catalog queries: read the service records that a catalog, health or agent response needs. */
#ifndef SERVER_GATEWAY_CONSUL_CATALOG_QUERY_H
#define SERVER_GATEWAY_CONSUL_CATALOG_QUERY_H

#include "server/gateway/consul/service_record.h"

/* Sends the response.  ROWS are sorted by service and name, and are valid during the call. */
typedef void catalog_responder(struct exchange *exchange, uint64_t revision,
                               const struct service_instance **rows, size_t count);

/*
 * Read the instances of the service that the path names, of all services, or of the services that
 * were registered on this member.  Then call RESPOND, or send an error.
 *
 * If there are too many records for the event loop, RESTART is called on a worker thread instead,
 * to handle the request again.
 */
void catalog_query_service(struct exchange *exchange, exchange_handler *restart,
                           catalog_responder *respond);
void catalog_query_all(struct exchange *exchange, exchange_handler *restart,
                       catalog_responder *respond);
void catalog_query_agent(struct exchange *exchange, exchange_handler *restart,
                         catalog_responder *respond);

#endif
