/* Retries one transaction until there is a quorum to commit it. */
#include "server/gateway/auth_bootstrap.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/internal/local.h"
#include "client/synod.h"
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

struct auth_bootstrap {
	struct gateway_options options;
	const char *administrator;
	struct synod_cancel *cancel;
	pthread_t thread;
};

/* Return SYNOD_CONFLICT if the ensemble has been bootstrapped before. */
static int
enable_access_control(struct synod *synod, const char *administrator)
{
	const struct synod_condition condition = {.kind = SYNOD_IF_EXISTS, .path = FOUNDED_PATH};
	const struct synod_write_options options = {.make_parents = true};
	struct buffer rules = BUFFER_EMPTY, rule = BUFFER_EMPTY;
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

	access_rules_path(&rules, slice_of("/"));
	access_rule_path(&rule, slice_of("/"), slice_of(administrator));
	buffer_append(&rules, "", 1);
	buffer_append(&rule, "", 1);
	CHECK(!rules.failed);
	CHECK(!rule.failed);
	operations[2].path = (const char *)rules.bytes;
	operations[3].path = (const char *)rule.bytes;
	error = synod_txn(synod, &transaction, NULL, &result);
	if (error == SYNOD_OK && !result->then_taken)
		error = SYNOD_CONFLICT;
	synod_result_free(result);
	buffer_fini(&rules);
	buffer_fini(&rule);
	return error;
}

/* Without TLS files, the handle stays with this member. */
static int
open_handle(const struct gateway_options *member, struct synod **synod)
{
	const struct local_options local = {
		.server = member->transport, .alias = member->advertise, .vouches = true};
	const struct synod_options options = {
		.endpoints = member->member,
		.call_timeout_ms = CALL_TIMEOUT_MS,
		.credentials = "", /* ignore the server's environment */
	};

	return handle_open_local(&options, &local, synod);
}

static void
warn(const struct auth_bootstrap *bootstrap, struct synod *synod, int error)
{
	char problem[512] = "";

	if (synod != NULL)
		synod_problem(synod, problem, sizeof problem);
	log_warning("not serving clients until access control is on for owner %s: %s",
	            bootstrap->administrator, problem[0] != '\0' ? problem : error_text(error));
}

/* Another member may be first: then this one only has to catch up. */
static void *
run(void *context)
{
	const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000 * 1000};
	struct auth_bootstrap *bootstrap = context;
	uint64_t warn_ms = clock_now_ms(clock_real()) + WARN_FIRST_MS;
	struct synod *synod = NULL;

	pthread_setname_np(pthread_self(), "auth-bootstrap");
	synod_cancel_use(bootstrap->cancel);
	while (atomic_load(bootstrap->options.awaits_access_control) &&
	       !synod_is_cancelled(bootstrap->cancel)) {
		int error = synod != NULL ? SYNOD_OK : open_handle(&bootstrap->options, &synod);

		if (error == SYNOD_OK)
			error = enable_access_control(synod, bootstrap->administrator);
		if (error == SYNOD_OK)
			log_info("access control is enabled: the administrator is %s",
			         bootstrap->administrator);
		if (error == SYNOD_OK || error == SYNOD_CONFLICT || error == SYNOD_CANCELLED)
			break;
		if (clock_now_ms(clock_real()) >= warn_ms &&
		    atomic_load(bootstrap->options.awaits_access_control)) {
			warn(bootstrap, synod, error);
			warn_ms = clock_now_ms(clock_real()) + WARN_AGAIN_MS;
		}
		nanosleep(&pause, NULL);
	}
	synod_cancel_use(NULL);
	synod_close(synod);
	return NULL;
}

struct auth_bootstrap *
auth_bootstrap_start(const struct gateway_options *options, const char *administrator)
{
	struct auth_bootstrap *bootstrap = check_calloc(1, sizeof *bootstrap);

	bootstrap->options = *options;
	bootstrap->administrator = administrator;
	if (synod_cancel_new(&bootstrap->cancel) == SYNOD_OK &&
	    pthread_create(&bootstrap->thread, NULL, run, bootstrap) == 0)
		return bootstrap;
	log_error("not serving clients: cannot enable access control: %s",
	          error_text(SYNOD_NO_MEMORY));
	synod_cancel_free(bootstrap->cancel);
	free(bootstrap);
	return NULL;
}

void
auth_bootstrap_stop(struct auth_bootstrap *bootstrap)
{
	synod_cancel(bootstrap->cancel);
	pthread_join(bootstrap->thread, NULL);
	synod_cancel_free(bootstrap->cancel);
	free(bootstrap);
}
