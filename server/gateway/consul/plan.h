/* Wishes as operations of one transaction. */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_PLAN_H
#define SERVER_GATEWAY_HTTP_CONSUL_PLAN_H

#include "server/gateway/consul/deal.h"
#include "shared/protocol/protocol.h"

struct step {
	struct synod_write_options write;
	struct synod_condition conditions[4];
	char path[PLACE_SIZE];
	struct wish *wish; /* whose value or indexes the result has; NULL: nobody's */
};

struct plan {
	struct deal *deal;
	size_t count;
	bool is_full; /* it has more steps than a transaction can */
	/* The last of each takes the steps that do not fit. */
	struct synod_operation operations[TXN_OPERATIONS_MAX + 1];
	struct step steps[TXN_OPERATIONS_MAX + 1];
};

/* What DEAL wants, as far as is known.  Wishes that cannot be say so. */
struct plan *plan_new(struct deal *deal);

#endif
