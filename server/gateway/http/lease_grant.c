/* Grants leases in the name of an HTTP client. */
#include "server/gateway/http/lease_grant.h"

#include "client/internal/lease_grant.h"
#include "server/gateway/http/user_context.h"
#include "shared/protocol/client_info.h"

int
exchange_grant_lease(struct exchange *exchange, uint64_t ttl_ms, const char *name,
                     const struct synod_call *call)
{
	struct synod *synod = user_context_synod(exchange->user);
	struct slice text = head_field(&exchange->head, "User-Agent");
	char shown[CLIENT_NAME_MAX + 1], ip[CLIENT_IP_SIZE];

	if (synod == NULL)
		return SYNOD_CLOSED;
	if (name != NULL && name[0] != '\0')
		text = slice_of(name);
	client_name_clean(text.size > 0 ? text : slice_of("HTTP client"), shown);
	exchange_client_ip(exchange, ip);
	return lease_grant_call(synod, ttl_ms, shown, ip, call, NULL);
}
