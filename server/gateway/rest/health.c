/* /livez and /readyz, for those who start, stop and route to members. */
#include "server/gateway/rest/health.h"

#include <stdio.h>
#include <string.h>

#include "server/gateway/http/internal.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define READY_MS 2000

static enum readiness_state
state_of(const struct door *door)
{
	const struct readiness *readiness = door->gate.options.readiness;

	return readiness != NULL ? (enum readiness_state)atomic_load(&readiness->state)
	                         : READINESS_OK;
}

static bool
is_shedding(const struct door *door)
{
	const struct readiness *readiness = door->gate.options.readiness;

	return readiness != NULL && atomic_load(&readiness->is_shedding);
}

/* The probes, the console's files and what describes the members help to find the cause. */
static bool
is_diagnostic(const char *path)
{
	return strncmp(path, "/v1/", 4) != 0 || strcmp(path, "/v1/status") == 0 ||
	       strcmp(path, "/v1/members") == 0 || strcmp(path, "/v1/openapi.json") == 0;
}

bool
health_admits(struct exchange *exchange)
{
	if (!is_shedding(exchange->door) || is_diagnostic(exchange->path))
		return true;
	exchange_fail(exchange, SYNOD_RETRY, readiness_text(state_of(exchange->door)));
	return false;
}

bool
health_ends_wait(const struct visitor *visitor)
{
	const struct exchange *exchange = visitor->exchange;
	bool is_stream = visitor->state == VISITOR_LISTENS;
	struct synod *synod;

	if (exchange == NULL)
		return false;
	if (is_shedding(visitor->door))
		return is_stream || (visitor->state == VISITOR_WAITS && exchange->on_gone != NULL);
	if (!is_stream || state_of(visitor->door) != READINESS_NO_LEADER)
		return false;
	/* With TLS the gateway's client may have moved to a member that has a leader. */
	synod = exchange->door->gate.synod;
	return synod != NULL && synod_problem(synod, NULL, 0) != SYNOD_OK;
}

/* Whoever reads this is answered by a thread of the process. */
void
livez_get(struct exchange *exchange)
{
	exchange_answer(exchange, 200, "text/plain; charset=utf-8",
	                slice_of(exchange_has(exchange, "verbose") ? "[+] process\nok\n" : "ok\n"));
}

static void
on_committed(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	char text[600];

	exchange->door->readiness[exchange_has(exchange, "verbose")] = NULL;
	if (exchange_has(exchange, "verbose") || result->error != SYNOD_OK)
		snprintf(text, sizeof text, "[+] process\n[%c] write: %s%s%s\n%s\n",
		         result->error ? '-' : '+', error_text(result->error),
		         result->error ? "; " : "", result->error ? error_hint(result->error) : "",
		         result->error ? "not ready" : "ok");
	else
		snprintf(text, sizeof text, "ok\n");
	exchange_answer(exchange, result->error ? 503 : 200, "text/plain; charset=utf-8",
	                slice_of(text));
}

static void
answer_not_ready(struct exchange *exchange, enum readiness_state state)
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

/* A transaction that changes nothing is committed like every other write: it needs a quorum, a
 * leader, and room on the disks.  Those who ask meanwhile get the same answer: anybody may ask, and
 * as often as he likes. */
void
readyz_get(struct exchange *exchange)
{
	struct exchange **first = &exchange->door->readiness[exchange_has(exchange, "verbose")];
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_transaction nothing = {0};
	struct synod_write_options options = {
		.call = {.done = on_committed, .context = exchange, .timeout_ms = READY_MS}};
	enum readiness_state state = state_of(exchange->door);
	int error = SYNOD_NO_MEMORY;

	/* The write alone would not show this: other members may commit it. */
	if (state != READINESS_OK) {
		answer_not_ready(exchange, state);
		return;
	}
	if (*first != NULL) {
		exchange->alike = (*first)->alike;
		(*first)->alike = exchange;
		return;
	}
	if (synod != NULL)
		error = synod_txn(synod, &nothing, &options, NULL);
	if (error == SYNOD_OK)
		*first = exchange;
	else
		exchange_fail(exchange, error, NULL);
}
