/* Serves the console's embedded files. */
#include "server/gateway/rest/asset.h"
#include "server/gateway/rest/rest.h"

ASSET(page, "server/gateway/rest/console/index.html")
ASSET(script, "server/gateway/rest/console/console.js")
ASSET(style, "server/gateway/rest/console/console.css")

/* The policy forbids content from other origins, and framing by other pages. */
static void
send_asset(struct exchange *exchange, const char *type, struct slice page)
{
	exchange_field(exchange, "Content-Security-Policy",
	               "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; "
	               "base-uri 'none'; form-action 'self'");
	exchange_field(exchange, "Referrer-Policy", "no-referrer");
	exchange_field(exchange, "Cache-Control", "no-cache");
	exchange_answer(exchange, 200, type, page);
}

void
page_get(struct exchange *exchange)
{
	send_asset(exchange, "text/html; charset=utf-8", ASSET_SLICE(page));
}

void
script_get(struct exchange *exchange)
{
	send_asset(exchange, "text/javascript; charset=utf-8", ASSET_SLICE(script));
}

void
style_get(struct exchange *exchange)
{
	send_asset(exchange, "text/css; charset=utf-8", ASSET_SLICE(style));
}
