/* Runs the agent's registry without a network: this file replaces the forwarder and the clock. */
#ifndef TESTS_SUPPORT_AGENT_REGISTRY_RIG_H
#define TESTS_SUPPORT_AGENT_REGISTRY_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/agent/forward/channel.h"
#include "server/agent/forward/upstreams.h"
#include "server/agent/registry/state.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "tests/support/scratch.h"

/* JSON has apostrophes in place of quotes. */
#define REGISTER    "/v1/agent/service/register"
#define AGAIN       REGISTER "?replace-existing-checks"
#define SYNC        "/v1/agent/sync"
#define LOST        0 /* in place of a status */
#define HAS_NOTHING "'Services':[],'Checks':{}"
#define TEXT_SIZE   2048

static struct call {
	char target[TEXT_SIZE], credentials[TEXT_SIZE], body[TEXT_SIZE];
	bool has_key;
	call_done *done;
	void *context;
} sent,                   /* the registry's */
	beside, later,    /* two clients' reports or reads */
	duplicate, third; /* the copies of a report, for the second and the last member */

static struct {
	struct agent_request http;
	char path[TEXT_SIZE], query[TEXT_SIZE], body[TEXT_SIZE];
	const char *token;
	unsigned status, responses;
} client;

static struct agent agent;
static struct upstreams upstreams;
static struct registry *registry;
static char directory[256], state_path[300], why[AGENT_WHY_SIZE];
static const char *generation, *ensemble, *node;
static enum agent_contact contact;
static bool has_third_member;

static char *
replace(char *text, char from, char to)
{
	for (char *c = text; (c = strchr(c, from)) != NULL;)
		*c = to;
	return text;
}

static uint64_t
wall_ms(struct clock *clock)
{
	(void)clock;
	return 1700000000000 + agent.loop.now_ms;
}

/* No test cuts the power. */
int
fsync(int fd)
{
	(void)fd;
	return 0;
}

/* ---- the forwarder ---- */

enum agent_contact
agent_contact(const struct agent *own_agent)
{
	(void)own_agent;
	return contact;
}

static struct call *
start(struct call *call, const struct call_options *options, call_done *done, void *context)
{
	assert_null(call->done);
	*call = (struct call){.has_key = options->fields != NULL, .done = done, .context = context};
	snprintf(call->target, TEXT_SIZE, "%s", options->target);
	assert_true(head_decode(call->target, false));
	snprintf(call->credentials, TEXT_SIZE, "%s",
	         options->credentials != NULL ? options->credentials : "");
	memcpy(call->body, options->body.bytes, options->body.size);
	replace(call->body, '"', '\'');
	return call;
}

struct call *
call_start(struct agent *own_agent, const struct call_options *options, call_done *done,
           void *context)
{
	(void)own_agent;
	return start(&sent, options, done, context);
}

struct call *
call_duplicate(const struct call *call, call_done *done, void *context)
{
	struct call *copy = call == &duplicate ? &third : &duplicate;

	if (contact != CONTACT_READY || call == &third || (copy == &third && !has_third_member))
		return NULL;
	assert_null(copy->done);
	*copy = *call;
	copy->done = done;
	copy->context = context;
	return copy;
}

void
call_cancel(struct call *call)
{
	if (call != NULL)
		call->done = NULL;
}

char *
call_credentials(const char *token)
{
	return strdup(token);
}

char *
agent_request_parameter(const struct agent_request *request, const char *name)
{
	const char *found = strstr(client.query, name), *value;

	(void)request;
	if (found == NULL)
		return NULL;
	value = found + strlen(name) + (found[strlen(name)] == '=');
	return strndup(value, strcspn(value, "&"));
}

char *
agent_request_credentials(const struct agent_request *request)
{
	(void)request;
	return client.token != NULL ? strdup(client.token) : NULL;
}

struct call *
agent_request_relay(struct agent_request *request, const char *fields, struct slice body,
                    call_done *done, void *context)
{
	return start(context == registry   ? &sent
	             : beside.done == NULL ? &beside
	                                   : &later,
	             &(struct call_options){METHOD_PUT, request->path, client.token, fields, body},
	             done, context);
}

void
agent_request_respond(struct agent_request *request, unsigned status, const char *text)
{
	(void)request;
	client.status = status;
	client.responses++;
	snprintf(why, sizeof why, "%s", text);
}

void
agent_request_pass(struct agent_request *request, const struct call_response *response)
{
	char *text = strndup((const char *)response->body.bytes, response->body.size);

	agent_request_respond(request, response->status, replace(text, '"', '\''));
	free(text);
}

/* ---- helpers ---- */

static void
turn(void)
{
	do {
		store_wait(registry);
		wakeups_run(&agent);
		agent.hooks.turn(registry);
	} while (registry->store.write != NULL);
}

static void
advance(uint64_t milliseconds)
{
	agent.loop.now_ms += milliseconds;
	turn();
}

static void
end_call(struct call *call, unsigned status, const char *body)
{
	bool is_health = strstr(call->target, "/health/") != NULL && body[0] != '\0' &&
	                 status != 403 && status != LOST;
	call_done *done = call->done;
	struct head head;

	head_read_response(slice_of(is_health ? "HTTP/1.1 200 OK\r\nX-Consul-Reason: a\r\n\r\n"
	                                      : "HTTP/1.1 200 OK\r\n\r\n"),
	                   &head);
	CHECK(done != NULL);
	call->done = NULL;
	done(call->context,
	     &(struct call_response){status == LOST ? CALL_LOST : CALL_ANSWERED,
	                             status == LOST ? 500 : status, &head, slice_of(body)});
	turn();
}

static void
respond(const char *target, unsigned status, const char *body)
{
	assert_non_null(sent.done);
	assert_string_equal(sent.target, target);
	end_call(&sent, status, body);
}

static void
list(const char *held)
{
	char body[TEXT_SIZE];

	if (sent.done == NULL)
		advance(REGISTRY_SYNC_MS);
	snprintf(body, sizeof body,
	         "{'Generation':'%s','Ensemble':'%s','Node':'%s','CheckNetworks':'any',%s%s}",
	         generation, ensemble, node, held,
	         strstr(held, "'Maintenance'") != NULL ? "" : ",'Maintenance':{}");
	respond(SYNC, 200, replace(body, '\'', '"'));
}

/* Without a BODY, the method is GET. */
static void
ask(const char *token, const char *path, const char *body)
{
	snprintf(client.path, TEXT_SIZE, "%.*s", (int)strcspn(path, "?"), path);
	snprintf(client.query, TEXT_SIZE, "%s", path + strcspn(path, "?"));
	snprintf(client.body, TEXT_SIZE, "%s", body != NULL ? body : "");
	client.http =
		(struct agent_request){.head.method = body != NULL ? METHOD_PUT : METHOD_GET,
	                               .path = client.path,
	                               .body = {.bytes = (uint8_t *)replace(client.body, '\'', '"'),
	                                        .size = strlen(client.body)}};
	client.token = token;
	client.status = 0;
	assert_true(agent.hooks.intercept(registry, &client.http));
	turn();
}

/* FILE is the text of the only configuration file.  No check ever runs by itself. */
static bool
restart(const char *file)
{
	struct agent_config config;
	char text[TEXT_SIZE];

	agent.state = AGENT_STOPPING;
	registry_close(registry);
	agent.state = AGENT_RUNNING;
	snprintf(text, sizeof text, "%s", file);
	assert_true(agent_config_parse("a.json", slice_of(replace(text, '\'', '"')), &config, why));
	registry = registry_open(&agent, &config, why);
	agent_config_fini(&config);
	if (registry == NULL)
		return false;
	registry->monitors.last_start_ms = UINT64_MAX / 2;
	turn();
	return true;
}

/* Like restart(), but the agent gets no chance to write its file. */
static void
crash(void)
{
	char saved[sizeof state_path + 8];

	snprintf(saved, sizeof saved, "%s.saved", state_path);
	assert_int_equal(rename(state_path, saved), 0);
	registry_close(registry);
	registry = NULL;
	assert_int_equal(rename(saved, state_path), 0);
	restart("{}");
}

static int
set_up(void **state)
{
	static struct clock_ops ops;

	(void)state;
	ops = *clock_real()->ops;
	ops.wall_ms = wall_ms;
	clock_real()->ops = &ops;
	contact = CONTACT_READY;
	has_third_member = false;
	snprintf(directory, sizeof directory, "%s/registry-XXXXXX", scratch_root());
	agent = (struct agent){
		.data = mkdtemp(directory), .credentials = strdup("own"), .upstreams = &upstreams};
	snprintf(state_path, sizeof state_path, "%s/registrations.json", directory);
	event_loop_init(&agent.loop, false);
	generation = ensemble = "first";
	node = "registered";
	restart("{}");
	list(HAS_NOTHING);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	registry_close(registry);
	registry = NULL;
	deadlines_fini(&agent.wakeups);
	event_loop_fini(&agent.loop);
	free(agent.credentials);
	remove(state_path);
	return rmdir(directory);
}

#endif
