/*
 * Calling a service: pick a healthy instance for each call, and retry on another if it fails.
 *
 *     ./caller 100        make 100 calls to the servers of server.c
 *
 * The resolver keeps a local copy of the instances, so picking one sends no request and
 * works while the ensemble is unavailable.  The caller reports the result of each call, and
 * the circuit breaker skips a failing instance for a while.  A failed call is retried on
 * another instance after a short random delay.  The retry budget limits retries to a tenth
 * of the calls, so that they cannot worsen an overload.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <synod/discovery.h>

static struct synod_retry_budget budget = SYNOD_RETRY_BUDGET(10, 10);

/* One GET; true if the response has status 200. */
static bool
get(const struct synod_instance *instance, char *response, size_t size)
{
	static const char request[] = "GET / HTTP/1.0\r\n\r\n";
	const struct timeval timeout = {.tv_sec = 1};
	struct sockaddr_in to = {.sin_family = AF_INET,
	                         .sin_port = htons((uint16_t)instance->port)};
	ssize_t got = -1;
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
	if (inet_pton(AF_INET, instance->address, &to.sin_addr) == 1 &&
	    connect(fd, (struct sockaddr *)&to, sizeof to) == 0 &&
	    send(fd, request, sizeof request - 1, MSG_NOSIGNAL) > 0)
		got = recv(fd, response, size - 1, MSG_WAITALL);
	close(fd);
	response[got > 0 ? got : 0] = '\0';
	return strncmp(response, "HTTP/1.0 200", 12) == 0;
}

static bool
call(struct synod_resolver *resolver, char *response, size_t size)
{
	const struct synod_retry_options options = {.attempts_max = 10, .budget = &budget};
	struct synod_pick_options pick_options = {0};
	struct synod_retry retry;
	struct synod_pick pick;
	char last[64] = "";

	synod_retry_begin(&retry, &options);
	do {
		bool is_done;

		if (synod_resolver_pick(resolver, &pick_options, &pick) != SYNOD_OK)
			continue;
		is_done = get(pick.instance, response, size);
		snprintf(last, sizeof last, "%s", pick.instance->id);
		synod_pick_done(&pick, is_done ? SYNOD_SUCCEEDED : SYNOD_FAILED);
		if (is_done)
			return true;
		pick_options.avoid = last;
	} while (synod_retry_wait(&retry));
	return false;
}

int
main(int argc, char **argv)
{
	int count = argc > 1 ? atoi(argv[1]) : 10, failed = 0;
	struct synod_resolver *resolver;
	struct synod *synod;
	char response[512];

	if (synod_open(NULL, &synod) != SYNOD_OK ||
	    synod_resolver_open(synod, "example-web", NULL, &resolver) != SYNOD_OK)
		return 1;
	if (synod_resolver_wait(resolver, 1, 10000) != SYNOD_OK)
		fprintf(stderr, "no instance of example-web is registered: start ./server\n");
	for (int i = 0; i < count; i++) {
		if (call(resolver, response, sizeof response))
			printf("%s", strstr(response, "\r\n\r\n") ? strstr(response, "\r\n\r\n") + 4
			                                          : "?\n");
		else
			failed++;
		fflush(stdout);
		poll(NULL, 0, 10); /* at most 100 calls per second */
	}
	printf("%d calls, %d failed\n", count, failed);
	synod_resolver_close(resolver);
	synod_close(synod);
	return failed != 0;
}
