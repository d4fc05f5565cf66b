/*
 * A web server that registers itself as a service instance; caller.c is its client.
 *
 *     ./server &  ./server &
 *
 * It listens on a free port before it registers, so every instance that a client finds is
 * reachable.  If the server crashes, its instance becomes suspect after the session timeout,
 * so callers avoid it, and is removed after a second timeout.  If the session expires while
 * the server is running, the library registers the instance again.
 *
 * On SIGTERM the server drains: callers stop picking it, and it finishes the requests that
 * still arrive.
 */
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <synod/discovery.h>

static volatile sig_atomic_t should_stop;

static void
on_signal(int number)
{
	(void)number;
	should_stop = 1;
}

static int
listen_on_free_port(unsigned *port)
{
	struct sockaddr_in local = {.sin_family = AF_INET};
	socklen_t size = sizeof local;
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (fd < 0 || bind(fd, (struct sockaddr *)&local, sizeof local) != 0 ||
	    listen(fd, 128) != 0 || getsockname(fd, (struct sockaddr *)&local, &size) != 0)
		return -1;
	*port = ntohs(local.sin_port);
	return fd;
}

static void
serve(int listener, unsigned port)
{
	char request[1024], body[64], text[256];
	int client = accept(listener, NULL, NULL);

	if (client < 0)
		return;
	if (read(client, request, sizeof request) > 0) {
		int size = snprintf(body, sizeof body, "hello from %u\n", port);

		size = snprintf(text, sizeof text,
		                "HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, body);
		(void)!write(client, text, (size_t)size);
	}
	close(client);
}

int
main(void)
{
	struct synod_options options = {.session_timeout_ms = 2000};
	struct synod_service_options web = {.instance = {.address = "127.0.0.1", .version = "1.0"}};
	struct pollfd listener = {.events = POLLIN};
	struct synod_service *service = NULL;
	struct synod *synod;
	int error;

	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	listener.fd = listen_on_free_port(&web.instance.port);
	if (listener.fd < 0 || synod_open(&options, &synod) != SYNOD_OK)
		return 1;
	error = synod_service_register(synod, "example-web", &web, &service);
	if (error == SYNOD_OK) {
		printf("registered as %s\n", synod_service_id(service));
		fflush(stdout);
		while (!should_stop) {
			if (poll(&listener, 1, 200) > 0)
				serve(listener.fd, web.instance.port);
		}
		/* A real server would keep serving on another thread during this call. */
		synod_service_set_health(service, SYNOD_DRAINING);
		while (poll(&listener, 1, 500) > 0)
			serve(listener.fd, web.instance.port);
		synod_service_deregister(service, 0);
	} else {
		fprintf(stderr, "register: %s\n", synod_error_text(error));
	}
	synod_close(synod);
	return error != SYNOD_OK;
}
