/* One transaction, as soon as there is a majority for it. */
#include "server/gateway/founder.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

#define PAUSE_MS        100
#define CALL_TIMEOUT_MS 5000
#define WARN_FIRST_MS   5000
#define WARN_AGAIN_MS   60000
#define FOUNDED_PATH    ACCESS_PATH "/founded"

struct founder {
	struct gate_options options;
	const char *administrator;
	const atomic_bool *is_pending;
	struct synod_cancel *cancel;
	pthread_t thread;
};

/* SYNOD_OK: it is closed now; CONFLICT: somebody has decided about that before. */
static int
close_ensemble(struct synod *synod, const char *administrator)
{
	const struct synod_condition condition = {.kind = SYNOD_IF_EXISTS, .path = FOUNDED_PATH};
	const struct synod_write_options options = {.make_parents = true};
	struct buffer place = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	struct synod_operation operations[] = {
		{.op = SYNOD_OP_PUT, .path = FOUNDED_PATH, .write = &options},
		{.op = SYNOD_OP_PUT, .path = ACCESS_CLOSED_PATH, .write = &options},
		{.op = SYNOD_OP_PUT, .data = "/", .size = 1, .write = &options},
		{.op = SYNOD_OP_PUT, .data = "admin", .size = 5, .write = &options},
	};
	const struct synod_transaction transaction = {.conditions = &condition,
	                                              .condition_count = 1,
	                                              .then_operations = operations,
	                                              .then_count = 4};
	struct synod_result *result = NULL;
	int error;

	access_rules_path(&place, slice_of("/"));
	access_rule_path(&rule, slice_of("/"), slice_of(administrator));
	buffer_append(&place, "", 1);
	buffer_append(&rule, "", 1);
	CHECK(!place.failed);
	CHECK(!rule.failed);
	operations[2].path = (const char *)place.bytes;
	operations[3].path = (const char *)rule.bytes;
	error = synod_txn(synod, &transaction, NULL, &result);
	if (error == SYNOD_OK && !result->then_taken)
		error = SYNOD_CONFLICT;
	synod_result_free(result);
	buffer_fini(&place);
	buffer_fini(&rule);
	return error;
}

/* Unlike gate_connect(), this shows the member's key also without TLS: the member serves no
 * anonymous client yet. */
static int
connect_with_key(const struct gate_options *member, struct synod **synod)
{
	const struct synod_tls tls = {.authority = member->authority,
	                              .certificate = member->certificate,
	                              .key = member->key};
	char key[PATH_MAX];
	const struct synod_login login = {.access_key = key};
	const struct synod_options options = {
		.login = &login,
		.endpoints = member->member,
		.call_timeout_ms = CALL_TIMEOUT_MS,
		.credentials = "", /* whatever the environment of the server says */
		.tls = tls.authority != NULL ? &tls : NULL,
	};

	snprintf(key, sizeof key, "%s/access.key", member->data);
	return synod_open(&options, synod);
}

static void
warn(const struct founder *founder, struct synod *synod, int error)
{
	char problem[512] = "";

	if (synod != NULL)
		synod_problem(synod, problem, sizeof problem);
	else
		snprintf(problem, sizeof problem, "cannot log in with %.300s/access.key: %s",
		         founder->options.data, error_text(error));
	if (error == SYNOD_RESERVED)
		snprintf(problem, sizeof problem, "every member must run synod 0.2.0 or later");
	log_warning("not serving clients until access control is on for owner %s: %s",
	            founder->administrator, problem[0] != '\0' ? problem : error_text(error));
}

/* Another member may be first: then this one only has to catch up. */
static void *
run(void *context)
{
	const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000 * 1000};
	struct founder *founder = context;
	uint64_t warn_ms = clock_now_ms(clock_real()) + WARN_FIRST_MS;
	struct synod *synod = NULL;

	pthread_setname_np(pthread_self(), "founder");
	synod_cancel_use(founder->cancel);
	while (atomic_load(founder->is_pending) && !synod_is_cancelled(founder->cancel)) {
		int error = synod != NULL ? SYNOD_OK : connect_with_key(&founder->options, &synod);

		if (error == SYNOD_OK)
			error = close_ensemble(synod, founder->administrator);
		if (error == SYNOD_OK)
			log_info("the ensemble is closed: %s administers it",
			         founder->administrator);
		if (error == SYNOD_OK || error == SYNOD_CONFLICT || error == SYNOD_CANCELLED)
			break;
		if (clock_now_ms(clock_real()) >= warn_ms && atomic_load(founder->is_pending)) {
			warn(founder, synod, error);
			warn_ms = clock_now_ms(clock_real()) + WARN_AGAIN_MS;
		}
		nanosleep(&pause, NULL);
	}
	synod_cancel_use(NULL);
	synod_close(synod);
	return NULL;
}

struct founder *
founder_start(const struct gate_options *options, const char *administrator,
              const atomic_bool *is_pending)
{
	struct founder *founder = check_calloc(1, sizeof *founder);

	founder->options = *options;
	founder->administrator = administrator;
	founder->is_pending = is_pending;
	if (synod_cancel_new(&founder->cancel) == SYNOD_OK &&
	    pthread_create(&founder->thread, NULL, run, founder) == 0)
		return founder;
	log_error("not serving clients: cannot enable access control: %s",
	          error_text(SYNOD_NO_MEMORY));
	synod_cancel_free(founder->cancel);
	free(founder);
	return NULL;
}

void
founder_stop(struct founder *founder)
{
	if (founder == NULL)
		return;
	synod_cancel(founder->cancel);
	pthread_join(founder->thread, NULL);
	synod_cancel_free(founder->cancel);
	free(founder);
}
