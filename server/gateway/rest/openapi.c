/* /v1/openapi.json: the embedded OpenAPI description. */
#include "server/gateway/rest/asset.h"
#include "server/gateway/rest/rest.h"

ASSET(openapi, "docs/openapi.json")

void
openapi_get(struct exchange *exchange)
{
	exchange_field(exchange, "Cache-Control", "no-cache");
	exchange_answer(exchange, 200, "application/json", ASSET_SLICE(openapi));
}
