/* Cancels dials while nng's poller is completing them.  The race needs a newer nng than 1.5. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <dlfcn.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/transport.h"

#define PAUSE_US 4000
#define DIALS    32

static sem_t closed;

#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
/* Pause the poller after each critical section, as a busy machine might. */
__attribute__((visibility("default"))) int
pthread_mutex_unlock(pthread_mutex_t *mutex)
{
	int (*unlock)(pthread_mutex_t *) = dlsym(RTLD_NEXT, "pthread_mutex_unlock");
	int result = unlock(mutex);
	char name[16] = "";

	prctl(PR_GET_NAME, name);
	if (strncmp(name, "nng:poll", 8) == 0)
		usleep(PAUSE_US);
	return result;
}
#endif

static void
on_open(void *context)
{
	(void)context;
}

static void
on_close(void *context, int error)
{
	*(int *)context = error;
	sem_post(&closed);
}

static void
a_dial_can_be_cancelled_at_any_step(void **state)
{
	static const struct stream_handler handler = {.on_open = on_open, .on_close = on_close};
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct transport *transport = transport_nng_new();
	int listener = socket(AF_INET, SOCK_STREAM, 0);
	socklen_t size = sizeof address;
	char text[32];

	(void)state;
	assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
	assert_int_equal(listen(listener, DIALS), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	snprintf(text, sizeof text, "127.0.0.1:%u", ntohs(address.sin_port));
	for (unsigned i = 0; i < DIALS; i++) {
		struct stream *stream;
		int error = SYNOD_OK;

		assert_int_equal(
			transport_dial(transport, text, 0, 60000, &handler, &error, &stream),
			SYNOD_OK);
		usleep(i * PAUSE_US / 3);
		stream_close(stream);
		sem_wait(&closed);
		stream_release(stream);
		assert_int_equal(error, SYNOD_CLOSED);
		usleep(10 * PAUSE_US);
	}
	transport->ops->free(transport);
	close(listener);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_dial_can_be_cancelled_at_any_step)};

	sem_init(&closed, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
