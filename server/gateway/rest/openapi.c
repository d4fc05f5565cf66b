/* /v1/openapi.json: the routes, for programs that write clients. */
#include "server/gateway/http/internal.h"
#include "server/gateway/rest/asset.h"

ASSET(openapi, "docs/openapi.json")

void
openapi_get(struct exchange *exchange)
{
	exchange_field(exchange, "Cache-Control", "no-cache");
	exchange_answer(exchange, 200, "application/json", ASSET_SLICE(openapi));
}
