/* Operations on registrations and resolvers. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/conformance/adapters/c/adapter.h"

#define CHECK_INTERVAL_MS 200
#define HTTP_SIZE_MAX     4096

/* ---- registrations ---- */

static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	struct object *registration = context;

	(void)service;
	(void)status;
	registration->error = error;
	adapter_signal(registration);
}

/* Without on_status the call would block in the same way, but later errors would not be reported.
 */
static int
await_registration(struct request *request, struct object *registration)
{
	int error = adapter_await(request, registration);
	enum synod_service_status status = synod_service_status(registration->handle);

	if (error == SYNOD_OK &&
	    (status == SYNOD_SERVICE_PENDING || status == SYNOD_SERVICE_REFUSED))
		error = registration->error;
	if (error != SYNOD_OK)
		synod_service_close(registration->handle, 0, request->timeout_ms);
	return error;
}

/* Only with `shared` does the status distinguish a standby from the end of a registration. */
static int
registration_open(struct request *request)
{
	const char *tag = argument_text(request, "tag");
	const struct synod_check check = {
		.kind = SYNOD_CHECK_TCP,
		.target = argument_text(request, "check"),
		.interval_ms = CHECK_INTERVAL_MS,
	};
	const struct synod_service_options options = {
		.instance.id = argument_text(request, "instance"),
		.instance.address = argument_text(request, "address"),
		.instance.port = (unsigned)argument_number(request, "port"),
		.instance.weight = (unsigned)argument_number(request, "weight"),
		.instance.tags = &tag,
		.instance.tag_count = tag != NULL,
		.checks = &check,
		.check_count = check.target != NULL,
		.on_status = on_status,
		.context = request->created,
		.shared = 1,
	};
	struct synod_service *service = NULL;
	int error = synod_service_register(request->on->synod, argument_text(request, "service"),
	                                   &options, &service);

	request->created->handle = service;
	if (error != SYNOD_OK || argument_flag(request, "background"))
		return error;
	return await_registration(request, request->created);
}

static int
registration_state(struct request *request)
{
	enum synod_service_status status = synod_service_status(request->on->handle);

	cJSON_AddBoolToObject(request->response, "drained", status == SYNOD_SERVICE_DRAINED);
	return respond_state(request, status == SYNOD_SERVICE_REGISTERED,
	                     status >= SYNOD_SERVICE_TAKEN_OVER && status <= SYNOD_SERVICE_REFUSED,
	                     request->on->error);
}

static int
registration_update(struct request *request)
{
	const char *name = argument_text(request, "health");
	const char *tag = argument_text(request, "tag");

	if (tag != NULL && tag[0] != '\0')
		return synod_service_set_tags(request->on->handle, &tag, 1);
	for (unsigned health = SYNOD_PASSING; health <= SYNOD_DRAINING && name != NULL; health++)
		if (strcmp(synod_health_name(health), name) == 0)
			return synod_service_set_health(request->on->handle, health);
	return SYNOD_BAD_ARGUMENT;
}

static int
registration_close(struct request *request)
{
	return synod_service_close(request->on->handle, 0, request->timeout_ms);
}

/* ---- resolvers ---- */

/* The filter points into the arguments of `resolve`. */
static struct synod_filter
filter_of(const struct request *request, const char **tag)
{
	*tag = argument_text(request, "tag");
	return (struct synod_filter){
		.tags = tag,
		.tag_count = *tag != NULL,
		.zone = argument_text(request, "zone"),
		.usable_only = 1,
	};
}

static int
resolver_open(struct request *request)
{
	const char *tag;
	const struct synod_resolver_options options = {
		.filter = filter_of(request, &tag),
		.zone = argument_text(request, "prefer_zone"),
	};
	struct synod_resolver *resolver = NULL;
	int error = synod_resolver_open(request->on->synod, argument_text(request, "service"),
	                                &options, &resolver);

	request->created->handle = resolver;
	request->created->arguments = cJSON_Duplicate(request->arguments, true);
	if (error != SYNOD_OK || argument_flag(request, "background"))
		return error;
	error = synod_resolver_wait(resolver, 0, request->timeout_ms);
	if (error != SYNOD_OK)
		synod_resolver_close(resolver);
	return error;
}

static int
resolver_state(struct request *request)
{
	const struct request opening = {.arguments = request->on->arguments};
	cJSON *ids = cJSON_AddArrayToObject(request->response, "instances");
	const char *tag;
	const struct synod_filter filter = filter_of(&opening, &tag);
	struct synod_resolver_status status;
	struct synod_instances *list;
	int error;

	synod_resolver_status(request->on->handle, &status);
	error = synod_resolver_list(request->on->handle, &filter, &list);
	if (error != SYNOD_OK)
		return respond_state(request, false, false, error);
	for (size_t i = 0; i < list->count; i++)
		cJSON_AddItemToArray(ids, cJSON_CreateString(list->instances[i]->id));
	synod_instances_free(list);
	return respond_state(request, !status.is_stale, false, status.error);
}

static int
resolver_pick(struct request *request)
{
	struct synod_pick pick;
	int error = synod_resolver_pick(request->on->handle, NULL, &pick);

	if (error != SYNOD_OK)
		return error;
	add_text(request->response, "instance", pick.instance->id);
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
	return SYNOD_OK;
}

/* Send a GET of URL, which has no scheme, on FD, and read the whole response into TEXT. */
static bool
exchange(int fd, const struct synod_instance *instance, const char *url, char *text)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
	                              .sin_port = htons((uint16_t)instance->port)};
	int host_size = (int)strcspn(url, "/");
	size_t size =
		(size_t)snprintf(text, HTTP_SIZE_MAX, "GET %.1000s HTTP/1.0\r\nHost: %.*s\r\n\r\n",
	                         url[host_size] != '\0' ? url + host_size : "/", host_size, url);
	ssize_t got;

	if (inet_pton(AF_INET, instance->address, &address.sin_addr) != 1 ||
	    connect(fd, (struct sockaddr *)&address, sizeof address) != 0 ||
	    send(fd, text, size, MSG_NOSIGNAL) != (ssize_t)size)
		return false;
	for (size = 0; (got = read(fd, text + size, HTTP_SIZE_MAX - 1 - size)) > 0;)
		size += (size_t)got;
	text[size] = '\0';
	return got == 0;
}

static int
http_get(struct request *request, const struct synod_instance *instance, const char *url)
{
	const struct timeval timeout = {request->timeout_ms / 1000,
	                                (suseconds_t)(request->timeout_ms % 1000) * 1000};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char text[HTTP_SIZE_MAX];
	const char *body = NULL;

	if (fd < 0)
		return SYNOD_IO;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
	if (exchange(fd, instance, url, text))
		body = strstr(text, "\r\n\r\n");
	close(fd);
	if (body == NULL)
		return SYNOD_IO;
	add_number(request->response, "status", strtoul(text + strcspn(text, " "), NULL, 10));
	add_text(request->response, "body", body + 4);
	return SYNOD_OK;
}

/* libsynod has no HTTP client. */
static int
resolver_fetch(struct request *request)
{
	static const char scheme[] = "http://";
	const char *url = argument_text(request, "url");
	struct synod_pick pick;
	int error;

	if (url == NULL || strncmp(url, scheme, strlen(scheme)) != 0)
		return SYNOD_UNSUPPORTED;
	error = synod_resolver_pick(request->on->handle, NULL, &pick);
	if (error != SYNOD_OK)
		return error;
	error = http_get(request, pick.instance, url + strlen(scheme));
	synod_pick_done(&pick, error == SYNOD_OK ? SYNOD_SUCCEEDED : SYNOD_FAILED);
	return error;
}

static int
resolver_close(struct request *request)
{
	synod_resolver_close(request->on->handle);
	return SYNOD_OK;
}

static int
list_services(struct request *request)
{
	cJSON *names = cJSON_AddArrayToObject(request->response, "names");
	struct synod_services *list;
	int error = synod_services(request->on->synod, request->timeout_ms, &list);

	for (size_t i = 0; error == SYNOD_OK && i < list->count; i++)
		cJSON_AddItemToArray(names, cJSON_CreateString(list->services[i].name));
	synod_services_free(list);
	return error;
}

const struct operation discovery_operations[] = {
	{"register", KIND_CLIENT, KIND_REGISTRATION, registration_open},
	{"state", KIND_REGISTRATION, KIND_NONE, registration_state},
	{"update", KIND_REGISTRATION, KIND_NONE, registration_update},
	{"close", KIND_REGISTRATION, KIND_NONE, registration_close},
	{"services", KIND_CLIENT, KIND_NONE, list_services},
	{"resolve", KIND_CLIENT, KIND_RESOLVER, resolver_open},
	{"state", KIND_RESOLVER, KIND_NONE, resolver_state},
	{"pick", KIND_RESOLVER, KIND_NONE, resolver_pick},
	{"fetch", KIND_RESOLVER, KIND_NONE, resolver_fetch},
	{"close", KIND_RESOLVER, KIND_NONE, resolver_close},
	{0},
};
