/* Parses the targets of checks. */
#include "server/health/target.h"

#include <stdio.h>
#include <string.h>

#define GRPC_METHOD "/grpc.health.v1.Health/Check"

const char *
target_parse(const struct synod_check_definition *definition, struct http_url *url)
{
	size_t length = strcspn(definition->target, "/");
	const char *why;

	if (definition->kind == SYNOD_CHECK_HTTP)
		return http_url_parse(definition->target, url, &why) == SYNOD_OK ? NULL : why;
	url->is_secure = definition->use_tls;
	snprintf(url->host, sizeof url->host, "%.*s", (int)length, definition->target);
	snprintf(url->path, sizeof url->path, "%s",
	         definition->kind == SYNOD_CHECK_GRPC ? GRPC_METHOD : "");
	if (length >= sizeof url->host || address_parse(url->host, &url->address) != SYNOD_OK)
		return "the target is not HOST:PORT";
	return NULL;
}

const char *
target_grpc_service(const struct synod_check_definition *definition)
{
	const char *slash = strchr(definition->target, '/');

	return slash != NULL ? slash + 1 : "";
}
