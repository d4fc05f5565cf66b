/* Serves the console's embedded files. */
#include <string.h>

#include "server/gateway/rest/asset.h"
#include "server/gateway/rest/rest.h"

#define FOLDER      "server/gateway/rest/console/"
#define PAGE_TYPE   "text/html; charset=utf-8"
#define SCRIPT_TYPE "text/javascript; charset=utf-8"

ASSET(page, FOLDER "index.html")
ASSET(instructions, FOLDER "certificate.html")
ASSET(style, FOLDER "console.css")
#define MODULE(folder, name) ASSET(folder##_##name, FOLDER #folder "/" #name ".js")
#include "server/gateway/rest/console_modules.def"
ASSET(script, FOLDER "console.js")

static const struct {
	const char *path;
	const uint8_t *begin, *end;
} modules[] = {
	{"/console.js", asset_script, asset_script_end},
#define MODULE(folder, name)                                                                       \
	{"/" #folder "/" #name ".js", asset_##folder##_##name, asset_##folder##_##name##_end},
#include "server/gateway/rest/console_modules.def"
};

/* The policy forbids other origins, inline code, parsing strings as HTML, and framing. */
static void
add_headers(struct exchange *exchange)
{
	exchange_field(
		exchange, "Content-Security-Policy",
		"default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
		"img-src data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
		"require-trusted-types-for 'script'; trusted-types 'none'");
	exchange_field(exchange, "Referrer-Policy", "no-referrer");
	exchange_field(exchange, "Cache-Control", "no-cache");
}

static void
send_asset(struct exchange *exchange, const char *type, struct slice page)
{
	add_headers(exchange);
	exchange_answer(exchange, 200, type, page);
}

void
page_get(struct exchange *exchange)
{
	send_asset(exchange, PAGE_TYPE, ASSET_SLICE(page));
}

/* Modules import each other by relative URLs, so all of them are served below /console. */
void
script_get(struct exchange *exchange)
{
	send_asset(exchange, SCRIPT_TYPE, slice_of("import \"./console/console.js\";\n"));
}

void
module_get(struct exchange *exchange)
{
	for (size_t i = 0; i < sizeof modules / sizeof modules[0]; i++) {
		if (strcmp(exchange->path, modules[i].path) != 0)
			continue;
		send_asset(exchange, SCRIPT_TYPE,
		           (struct slice){modules[i].begin,
		                          (size_t)(modules[i].end - modules[i].begin)});
		return;
	}
	exchange_refuse(exchange, 404, "the console has no such file", "the console is at /");
}

void
style_get(struct exchange *exchange)
{
	send_asset(exchange, "text/css; charset=utf-8", ASSET_SLICE(style));
}

bool
console_explain_login(struct exchange *exchange)
{
	struct slice accept = head_field(&exchange->head, "accept");

	if (exchange->head.method != METHOD_GET)
		return false;
	if (strcmp(exchange->path, "/console.css") == 0) {
		style_get(exchange);
		return true;
	}
	if (strcmp(exchange->path, "/") != 0 || accept.size == 0 ||
	    memmem(accept.bytes, accept.size, "text/html", strlen("text/html")) == NULL)
		return false;
	add_headers(exchange);
	exchange_answer(exchange, 403, PAGE_TYPE, ASSET_SLICE(instructions));
	return true;
}
