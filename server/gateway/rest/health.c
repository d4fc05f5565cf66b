/* /livez and /readyz: liveness and readiness probes. */
#include <stdio.h>
#include <string.h>

#include "server/base/advertised.h"
#include "server/base/gateway_problem.h"
#include "server/gateway/catalog/sender.h"
#include "server/gateway/http/router.h"
#include "server/gateway/http/server.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/error.h"

#define READY_TIMEOUT_MS 2000

static enum readiness_state
readiness_of(const struct user_context *user)
{
	const struct readiness *readiness = user->client.options.readiness;

	return readiness != NULL ? (enum readiness_state)atomic_load(&readiness->state)
	                         : READINESS_OK;
}

void
livez_get(struct exchange *exchange)
{
	exchange_answer(exchange, 200, "text/plain; charset=utf-8",
	                slice_of(exchange_has(exchange, "verbose") ? "[+] process\nok\n" : "ok\n"));
}

/* With these problems the member still serves other clients, so a load balancer must keep it, and
 * a rolling upgrade must go on. */
static void
describe_warnings(const struct user_context *user, char *text, size_t size)
{
	const struct readiness *readiness = user->client.options.readiness;
	const char *checks = gateway_problem_get(GATEWAY_PROBLEM_CHECKS);
	const char *dns = gateway_problem_get(GATEWAY_PROBLEM_DNS);
	const char *zookeeper =
		readiness != NULL ? atomic_load(&readiness->zookeeper_problem) : NULL;

	text[0] = '\0';
	if (checks != NULL)
		snprintf(text, size, "[!] health checks: %s\n", checks);
	if (dns != NULL)
		snprintf(text + strlen(text), size - strlen(text), "[!] dns: %s\n", dns);
	if (zookeeper != NULL)
		snprintf(text + strlen(text), size - strlen(text), "[!] zookeeper: %s\n",
		         zookeeper);
}

static void
on_committed(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	char text[1000], checks[600];

	describe_warnings(exchange->user, checks, sizeof checks);
	rest_state(exchange->user)->readiness_probes[exchange_has(exchange, "verbose")] = NULL;
	if (exchange_has(exchange, "verbose") || result->error != SYNOD_OK)
		snprintf(text, sizeof text, "[+] process\n%s[%c] write: %s%s%s\n%s\n", checks,
		         result->error ? '-' : '+', error_text(result->error),
		         result->error ? "; " : "", result->error ? error_hint(result->error) : "",
		         result->error ? "not ready" : "ok");
	else
		snprintf(text, sizeof text, "ok\n");
	exchange_answer(exchange, result->error ? 503 : 200, "text/plain; charset=utf-8",
	                slice_of(text));
}

static void
respond_not_ready(struct exchange *exchange, enum readiness_state state)
{
	char text[600];

	if (state == READINESS_NO_LEADER)
		snprintf(text, sizeof text, "[+] process\n[-] write: %s; %s\nnot ready\n",
		         error_text(SYNOD_NO_QUORUM), error_hint(SYNOD_NO_QUORUM));
	else
		snprintf(text, sizeof text, "[+] process\n[-] progress: %s\nnot ready\n",
		         readiness_text(state));
	exchange_answer(exchange, 503, "text/plain; charset=utf-8", slice_of(text));
}

static bool
awaits_vote(const struct user_context *user)
{
	const struct readiness *readiness = user->client.options.readiness;

	return readiness != NULL && atomic_load(&readiness->awaits_vote);
}

static void
respond_awaiting_vote(struct exchange *exchange)
{
	exchange_answer(exchange, 503, "text/plain; charset=utf-8",
	                slice_of("[+] process\n[-] vote: the member is still catching up as a "
	                         "learner\nnot ready\n"));
}

/* An empty transaction is committed like any other write: it needs a quorum, a leader and disk
 * space.  Probes need no credentials, so concurrent ones share one transaction to bound the load.
 */
static void
probe_write(struct exchange *exchange)
{
	struct exchange **first =
		&rest_state(exchange->user)->readiness_probes[exchange_has(exchange, "verbose")];
	struct synod *synod = exchange_synod(exchange);
	struct synod_transaction empty = {0};
	struct synod_write_options options = {.call = {.done = on_committed,
	                                               .context = exchange,
	                                               .timeout_ms = READY_TIMEOUT_MS}};
	enum readiness_state state = readiness_of(exchange->user);
	int error = SYNOD_NO_MEMORY;

	/* The write alone would not show this: other members may commit it. */
	if (state != READINESS_OK) {
		respond_not_ready(exchange, state);
		return;
	}
	/* A rolling restart must not stop the next voter yet. */
	if (awaits_vote(exchange->user)) {
		respond_awaiting_vote(exchange);
		return;
	}
	if (*first != NULL) {
		exchange->followers = (*first)->followers;
		(*first)->followers = exchange;
		return;
	}
	if (synod != NULL)
		error = synod_txn(synod, &empty, &options, NULL);
	if (error == SYNOD_OK)
		*first = exchange;
	else
		exchange_fail(exchange, error, NULL);
}

static void
advertise(struct exchange *exchange)
{
	const char *datacenter = exchange->user->client.options.datacenter;
	char text[ADVERTISED_SIZE];

	exchange_field(exchange, AGENT_PROTOCOL_HEADER, "2");
	advertised_get(ADVERTISED_MEMBERS, text, sizeof text);
	exchange_field(exchange, ADVERTISED_MEMBERS_HEADER, text);
	advertised_get(ADVERTISED_DNS, text, sizeof text);
	exchange_field(exchange, ADVERTISED_DNS_HEADER, text);
	advertised_get(ADVERTISED_DOMAIN, text, sizeof text);
	exchange_field(exchange, ADVERTISED_DOMAIN_HEADER, text);
	exchange_field(exchange, ADVERTISED_DATACENTER_HEADER,
	               datacenter != NULL ? datacenter : "");
	advertised_get(ADVERTISED_ACCESS, text, sizeof text);
	exchange_field(exchange, ADVERTISED_ACCESS_HEADER,
	               atomic_load(exchange->user->client.options.has_access_control) ? "controlled"
	                                                                              : text);
}

/* The proxy of every client host sends this probe, so it must not cost the ensemble a write. */
static void
probe_read(struct exchange *exchange)
{
	enum readiness_state state = readiness_of(exchange->user);
	bool is_agent = head_count(&exchange->head, AGENT_HEADER) > 0;

	if (!sender_admit(exchange))
		return;
	sender_add_heartbeat(exchange);
	if (is_agent)
		advertise(exchange);
	/* A member that is rejoining would keep the agent's writes until it has the data. */
	if (state == READINESS_OK && is_agent && awaits_vote(exchange->user))
		respond_awaiting_vote(exchange);
	else if (state == READINESS_OK)
		livez_get(exchange);
	else
		respond_not_ready(exchange, state);
}

/* An orchestrator uses one probe to pace restarts and to route clients.  Only the first success
 * waits until another member can stop: later, the loss of one member must not fail the others. */
static void
probe_rollout(struct exchange *exchange)
{
	static atomic_bool has_passed;
	const struct readiness *readiness = exchange->user->client.options.readiness;
	bool has_reported = readiness == NULL || atomic_load(&readiness->ticks) != 0;
	enum readiness_state state = readiness_of(exchange->user);
	const char *problem = readiness != NULL ? atomic_load(&readiness->rollout_problem) : NULL;
	char text[200];

	if (state == READINESS_OK && !has_reported)
		state = READINESS_NO_LEADER;
	if (state != READINESS_OK) {
		respond_not_ready(exchange, state);
	} else if (problem != NULL && !atomic_load(&has_passed)) {
		snprintf(text, sizeof text, "[+] process\n[-] rollout: %s\nnot ready\n", problem);
		exchange_answer(exchange, 503, "text/plain; charset=utf-8", slice_of(text));
	} else {
		atomic_store(&has_passed, true);
		livez_get(exchange);
	}
}

/* Return why this member would refuse everything that the asking agent forwards, or NULL. */
static const char *
agent_refusal(const struct exchange *exchange)
{
	const struct http_server *server = exchange->user->server;

	if (head_count(&exchange->head, AGENT_HEADER) == 0)
		return NULL;
	if (server->tls.needs_certificate)
		return "agents have no client certificate: set tls_passwords = on\n";
	if (router_awaits_access_control(exchange) && gateway_knows_access_mode(&server->gateway))
		return "agents have no client certificate: run `synod access enable`\n";
	return NULL;
}

void
readyz_get(struct exchange *exchange)
{
	const char *refusal = agent_refusal(exchange);

	if (refusal != NULL)
		exchange_answer(exchange, 403, "text/plain; charset=utf-8", slice_of(refusal));
	else if (exchange_has(exchange, "rollout"))
		probe_rollout(exchange);
	else if (exchange_has(exchange, "read"))
		probe_read(exchange);
	else
		probe_write(exchange);
}
