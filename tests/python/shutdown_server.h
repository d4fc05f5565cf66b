/* The web server of the program in "Shutting down" of docs/using/libraries.md. */
#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct pollfd listener = {.events = POLLIN};
static atomic_bool should_stop;
static pthread_t server;

static void *
serve(void *unused)
{
	static const char response[] = "HTTP/1.0 200 OK\r\n\r\nhello\n";
	char request[1024];
	int ready;

	while ((ready = poll(&listener, 1, 100)) > 0 || !should_stop) {
		int connection = ready > 0 ? accept(listener.fd, NULL, NULL) : -1;

		if (connection < 0)
			continue;
		if (recv(connection, request, sizeof request, 0) > 0)
			send(connection, response, sizeof response - 1, MSG_NOSIGNAL);
		close(connection);
	}
	return unused;
}

static void
start_server(uint16_t port)
{
	struct sockaddr_in address = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};

	listener.fd = socket(AF_INET, SOCK_STREAM, 0);
	if (bind(listener.fd, (struct sockaddr *)&address, sizeof address) != 0 ||
	    listen(listener.fd, 128) != 0) {
		perror("cannot listen");
		exit(1);
	}
	pthread_create(&server, NULL, serve, NULL);
}

static void
stop_server(void)
{
	should_stop = true;
	pthread_join(server, NULL);
}
