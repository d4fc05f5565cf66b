/*
 * A daemon that is driven by signals: a timer interrupts it every few milliseconds, with handlers
 * that restart nothing, and SIGTERM ends it.  All of them must find the main thread, where handlers
 * may use what only it knows.
 */
#include <pthread.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "tests/support/program.h"

static pthread_t main_thread;
static volatile sig_atomic_t alarm_count, is_over, is_astray;

static void
on_signal(int number)
{
	if (!pthread_equal(pthread_self(), main_thread))
		is_astray = 1;
	if (number == SIGTERM)
		is_over = 1;
	else
		alarm_count = alarm_count + 1;
}

int
main(void)
{
	const struct itimerval often = {{0, 3000}, {0, 3000}};
	const struct sigaction action = {.sa_handler = on_signal};
	struct synod *synod = program_open();

	main_thread = pthread_self();
	sigaction(SIGALRM, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	setitimer(ITIMER_REAL, &often, NULL);
	while (!is_over) {
		if (!program_works(synod, "/progress/signals"))
			kill(getpid(), SIGTERM);
	}
	MUST(alarm_count > 10);
	MUST(!is_astray);
	synod_close(synod);
	return 0;
}
