/* Thousands of clients that come at once all get through, also when the leader has just died and on
 * a machine that has far too much to do; and the leader stays. */
/* test: suite=nightly run=alone */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/ensemble.h"

#define PROCESSES 10
#define BUSY      50 /* loops that never rest */

/* Nobody may be lost, however slow this machine is; with its processors idle all of this takes
 * seconds. */
#define SESSION_MS 30000
#define CALL_MS    100000

#if defined(__SANITIZE_THREAD__) || defined(__SANITIZE_ADDRESS__)
#define CLIENTS        1000
#define CLIENTS_LOADED 100
#else
#define CLIENTS        10000
#define CLIENTS_LOADED 2000
#endif

static struct ensemble ensemble;

/* ---- a process with many clients ---- */

/* What became of one write of each of its clients. */
struct report {
	unsigned done, failed, expired;
	int error; /* of one that failed */
};

static struct {
	atomic_uint done, failed, expired;
	atomic_int error;
} count;

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	(void)context;
	(void)remaining_ms;
	if (state == SYNOD_EXPIRED)
		atomic_fetch_add(&count.expired, 1);
}

static void
on_written(void *context, const struct synod_result *result)
{
	(void)context;
	if (result->error != SYNOD_OK) {
		atomic_store(&count.error, result->error);
		atomic_fetch_add(&count.failed, 1);
	}
	atomic_fetch_add(&count.done, 1);
}

static void
write_one(struct synod *synod, unsigned process, unsigned number)
{
	const struct synod_write_options options = {.call = {.done = on_written},
	                                            .kind = SYNOD_EPHEMERAL};
	char path[64];
	int error;

	snprintf(path, sizeof path, "/storm-%u-%u", process, number);
	error = synod_put(synod, path, "", 0, &options, NULL);
	if (error != SYNOD_OK)
		on_written(NULL, &(struct synod_result){.error = error});
}

/* For each byte that comes, all clients write at once; then there is a report. */
static void
serve(unsigned process, unsigned clients, int orders, int reports)
{
	const struct synod_options options = {.endpoints = ensemble.endpoints,
	                                      .session_timeout_ms = SESSION_MS,
	                                      .call_timeout_ms = CALL_MS,
	                                      .on_state = on_state};
	struct synod **synods = calloc(clients, sizeof *synods);
	char order;

	while (synods != NULL && read(orders, &order, 1) == 1) {
		struct report report = {0};

		atomic_store(&count.done, 0);
		for (unsigned i = 0; i < clients; i++) {
			if (synods[i] == NULL && synod_open(&options, &synods[i]) != SYNOD_OK)
				_exit(1);
			write_one(synods[i], process, i);
		}
		while (atomic_load(&count.done) < clients)
			ensemble_pause();
		report.done = clients;
		report.failed = atomic_load(&count.failed);
		report.expired = atomic_load(&count.expired);
		report.error = atomic_load(&count.error);
		if (write(reports, &report, sizeof report) != sizeof report)
			_exit(1);
	}
	_exit(0); /* their sessions end by themselves */
}

/* ---- all of them ---- */

static struct {
	pid_t pids[PROCESSES + BUSY];
	unsigned pid_count;
	int orders[PROCESSES];
	int reports; /* shared by all */
	unsigned clients;
} crowd;

static void
begin_crowd(unsigned clients)
{
	int orders[2], reports[2];

	assert_int_equal(pipe(reports), 0);
	crowd.clients = clients;
	for (unsigned i = 0; i < PROCESSES; i++) {
		pid_t pid;

		assert_int_equal(pipe(orders), 0);
		pid = fork();
		assert_true(pid >= 0);
		if (pid == 0) {
			alarm(250);
			close(orders[1]);
			serve(i, clients / PROCESSES, orders[0], reports[1]);
		}
		crowd.pids[crowd.pid_count++] = pid;
		close(orders[0]);
		crowd.orders[i] = orders[1];
	}
	close(reports[1]);
	crowd.reports = reports[0];
}

/* Everybody writes, and everybody is answered. */
static void
let_all_write(void)
{
	struct report report, all = {0};

	for (unsigned i = 0; i < PROCESSES; i++)
		assert_int_equal(write(crowd.orders[i], "", 1), 1);
	for (unsigned i = 0; i < PROCESSES; i++) {
		assert_int_equal(read(crowd.reports, &report, sizeof report), sizeof report);
		all.done += report.done;
		all.failed += report.failed;
		all.expired += report.expired;
		if (report.error != SYNOD_OK)
			all.error = report.error;
	}
	if (all.failed > 0 || all.expired > 0)
		fail_msg("of %u clients %u failed (%s), and %u lost their session", all.done,
		         all.failed, synod_error_name(all.error), all.expired);
	assert_int_equal(all.done, crowd.clients);
}

static int
tear_down(void **state)
{
	for (unsigned i = 0; i < crowd.pid_count; i++)
		kill(crowd.pids[i], SIGKILL);
	for (unsigned i = 0; i < crowd.pid_count; i++)
		waitpid(crowd.pids[i], NULL, 0);
	crowd.pid_count = 0;
	for (unsigned i = 0; i < PROCESSES; i++)
		close(crowd.orders[i]);
	close(crowd.reports);
	return ensemble_teardown(state);
}

/* ---- the scenes ---- */

static int
start_members(void)
{
	int leader;

	/* Thousands of TLS handshakes would be the load; encryption.sh has a crowd with TLS. */
	ensemble_init_open(&ensemble, 3);
	assert_true(ensemble_start_all(&ensemble));
	leader = ensemble_leader(&ensemble, 30000);
	assert_true(leader >= 0);
	assert_true(ensemble_agrees(&ensemble, 30000));
	return leader;
}

/* How often somebody began to lead, by the members' logs. */
static unsigned
leaderships(void)
{
	unsigned found = 0;

	for (unsigned i = 0; i < ensemble.size; i++) {
		FILE *log = fopen(ensemble.members[i].log, "r");
		char line[1024];

		assert_non_null(log);
		while (fgets(line, sizeof line, log) != NULL)
			found += strstr(line, "phase 1 complete") != NULL;
		fclose(log);
	}
	return found;
}

/* Each member has to take half of them once the leader is dead. */
static unsigned
clients_possible(void)
{
	struct rlimit limit;

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
	return limit.rlim_max > CLIENTS ? CLIENTS : (unsigned)limit.rlim_max / 20 * 10;
}

static void
a_storm_of_clients_gets_through_and_again_when_the_leader_dies(void **state)
{
	unsigned before, clients = clients_possible();
	int leader = start_members();

	(void)state;
	before = leaderships();
	begin_crowd(clients);
	let_all_write();
	assert_int_equal(leaderships(), before);
	ensemble_signal(&ensemble, (unsigned)leader, SIGKILL);
	let_all_write();
}

static void
load_the_machine(void)
{
	for (unsigned i = 0; i < BUSY; i++) {
		pid_t pid = fork();

		assert_true(pid >= 0);
		if (pid == 0) {
			alarm(120);
			for (;;)
				continue;
		}
		crowd.pids[crowd.pid_count++] = pid;
	}
}

/* Slower, but nobody is given up. */
static void
work_goes_on_where_fifty_others_want_the_processors(void **state)
{
	unsigned before;

	(void)state;
	start_members();
	before = leaderships();
	begin_crowd(CLIENTS_LOADED);
	load_the_machine();
	for (unsigned i = 0; i < 5; i++)
		let_all_write();
	assert_true(leaderships() <= before + 1); /* the first surprise may cost one */
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(
			a_storm_of_clients_gets_through_and_again_when_the_leader_dies, tear_down),
		cmocka_unit_test_teardown(work_goes_on_where_fifty_others_want_the_processors,
	                                  tear_down),
	};

	alarm(280);
	if (getenv("TEST")) /* one of them, by name or pattern */
		cmocka_set_test_filter(getenv("TEST"));
	return cmocka_run_group_tests(tests, NULL, NULL);
}
