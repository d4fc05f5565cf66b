/*
 * A daemon that forks its workers after it has connected itself.  Each opens a handle of its own;
 * what the parent holds stays the parent's, whatever its children do with what they inherited.
 */
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/program.h"

#define WORKERS 4

static int is_worker;

/* A worker lacks the parent's other threads, so OpenSSL's memory for them looks leaked. */
int __lsan_is_turned_off(void);

int
__lsan_is_turned_off(void)
{
	return is_worker;
}

static void
work(struct synod *inherited)
{
	struct synod *synod = program_open();

	is_worker = 1;
	MUST(synod_put(inherited, "/progress/prefork", "", 0, NULL, NULL) == SYNOD_FORKED);
	synod_close(inherited);
	while (program_works(synod, "/progress/prefork"))
		continue;
	synod_close(synod);
	exit(0);
}

int
main(void)
{
	const struct synod_write_options mine = {.kind = SYNOD_EPHEMERAL, .want_stat = true};
	struct synod *synod = program_open();
	struct synod_result *result;
	uint64_t session;

	MUST_DO(synod_put(synod, "/daemon", "", 0, &mine, NULL));
	session = synod_session_id(synod);
	for (unsigned i = 0; i < WORKERS; i++) {
		pid_t worker = fork();

		MUST(worker >= 0);
		if (worker == 0)
			work(synod);
	}
	for (unsigned i = 0; i < WORKERS; i++) {
		int status;

		MUST(wait(&status) > 0);
		MUST(status == 0);
	}
	MUST_DO(synod_stat(synod, "/daemon", NULL, &result));
	MUST(result->node.stat.owner == session);
	synod_result_free(result);
	synod_close(synod);
	return 0;
}
