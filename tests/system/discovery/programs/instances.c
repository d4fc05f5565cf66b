/* Uses the instance API of the library against $SYNOD_ENDPOINTS, for
 * tests/system/discovery/instances.sh. */
#include <poll.h>
#include <synod/discovery.h>

#include "tests/support/program.h"

#define CHECKS 32
#define TTL_MS 3600000

static unsigned outstanding;

static void
on_done(void *expected, const struct synod_result *result)
{
	if (result->error != *(int *)expected)
		fprintf(stderr, "%s: %s\n", synod_error_name(result->error),
		        result->message != NULL ? result->message : "");
	MUST(result->error == *(int *)expected);
	outstanding--;
}

static struct synod_update_options
expecting(int *error)
{
	outstanding++;
	return (struct synod_update_options){.call = {.done = on_done, .context = error}};
}

static void
run_loop(struct synod *synod)
{
	while (outstanding > 0) {
		poll(&(struct pollfd){.fd = synod_fd(synod), .events = POLLIN}, 1, -1);
		MUST_DO(synod_dispatch(synod));
	}
}

static uint64_t
modified(struct synod *synod)
{
	struct synod_result *result;
	uint64_t revision;

	MUST_DO(synod_stat(synod, "/services/library/h-1", NULL, &result));
	revision = result->node.stat.modified;
	synod_result_free(result);
	return revision;
}

static size_t
count_leases(struct synod *synod)
{
	struct synod_owners *owners;
	size_t count = 0;

	MUST_DO(synod_owners(synod, 60000, &owners));
	for (size_t i = 0; i < owners->owner_count; i++)
		count += owners->owners[i].is_lease && owners->owners[i].timeout_ms == TTL_MS;
	synod_owners_free(owners);
	return count;
}

/* Concurrent registrations conflict, and the losers must revoke the leases that they granted. */
static void
register_concurrently(struct synod *synod)
{
	static int ok = SYNOD_OK;
	struct synod_check_definition checks[CHECKS];
	struct synod_registration registration = {
		.instance = {.address = "h", .port = 1}, .checks = checks, .check_count = CHECKS};

	for (size_t i = 0; i < CHECKS; i++)
		checks[i] =
			(struct synod_check_definition){.kind = SYNOD_CHECK_TTL, .ttl_ms = TTL_MS};
	for (unsigned i = 0; i < 3; i++) {
		const struct synod_update_options options = expecting(&ok);

		MUST_DO(synod_instance_register(synod, "library", &registration, &options));
	}
	memset(checks, 0, sizeof checks); /* they were copied */
	run_loop(synod);
}

static void
report_concurrently(struct synod *synod)
{
	static int ok = SYNOD_OK;

	for (unsigned i = 1; i <= CHECKS; i++) {
		const struct synod_update_options options = expecting(&ok);
		char id[16];

		snprintf(id, sizeof id, i == 1 ? "ttl" : "ttl-%u", i);
		MUST_DO(synod_instance_report(synod, "library", "h-1", id, SYNOD_PASSING, id,
		                              &options));
	}
	run_loop(synod);
}

static void
check_resolved(struct synod *synod)
{
	struct synod_resolver *resolver;
	struct synod_pick pick;

	MUST_DO(synod_resolver_open(synod, "library", NULL, &resolver));
	MUST_DO(synod_resolver_wait(resolver, 1, 60000));
	MUST_DO(synod_resolver_pick(resolver, NULL, &pick));
	MUST(pick.instance->check_count == CHECKS);
	for (size_t i = 0; i < CHECKS; i++) {
		const struct synod_check_result *check = &pick.instance->checks[i];

		MUST(check->source == SYNOD_SOURCE_REPORT && strcmp(check->output, check->id) == 0);
	}
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
	synod_resolver_close(resolver);
}

static void
check_errors(struct synod *synod)
{
	static int not_found = SYNOD_NOT_FOUND;
	char message[128];
	struct synod_update_options options = {.message = message, .message_size = sizeof message};
	struct synod_cancel *cancel;

	MUST(synod_instance_report(synod, "library", "h-1", NULL, SYNOD_PASSING, NULL, &options) ==
	     SYNOD_BAD_ARGUMENT);
	MUST(strstr(message, "32 checks") != NULL);
	MUST(synod_instance_drain(synod, "library", "a/b", NULL, &options) == SYNOD_BAD_PATH);
	MUST(synod_instance_undrain(NULL, "library", "h-1", NULL) == SYNOD_BAD_ARGUMENT);
	MUST_DO(synod_cancel_new(&cancel));
	synod_cancel(cancel);
	synod_cancel_use(cancel);
	MUST(synod_instance_drain(synod, "library", "h-1", NULL, NULL) == SYNOD_CANCELLED);
	synod_cancel_use(NULL);
	synod_cancel_free(cancel);
	options = expecting(&not_found);
	MUST_DO(synod_instance_deregister(synod, "library", "missing", &options));
	run_loop(synod);
}

int
main(void)
{
	static int closed = SYNOD_CLOSED;
	struct synod_update_options options;
	struct synod *synod;
	uint64_t revision;

	MUST_DO(synod_open(&(struct synod_options){.own_loop = true, .call_timeout_ms = 120000},
	                   &synod));
	register_concurrently(synod);
	report_concurrently(synod);
	revision = modified(synod);
	report_concurrently(synod);
	MUST(modified(synod) == revision);
	MUST(count_leases(synod) == CHECKS);
	check_resolved(synod);
	check_errors(synod);
	options = expecting(&closed);
	MUST_DO(synod_instance_drain(synod, "library", "h-1", "too late", &options));
	synod_close(synod);
	MUST(outstanding == 0);
	return 0;
}
